/*
 * Counts what a deletion leaves. It uses the disks and the faults of the servers, never the view of metadata.
 */
#include "sim/replicas/copies_internal.h"

#include "core/data/store/probe.h"
#include "sim/world/settings.h"
#include "sim/replicas/packed.h"
#include "sim/replicas/shards.h"

#include <string.h>

/*
 * How long metadata may still count a copy that is gone. It suspects a server after one and a half intervals of
 * silence. A server carries out an earlier order until it has sent two more heartbeats. The rest covers the network and
 * the disk.
 */
#define GOOD_FAITH_INTERVALS 4

const struct sim_file *sim_block_file(const struct sim_disk *disk, enum sim_view view, const struct sim_block *block)
{
    return sim_store_find_block(disk, view, &block->id);
}

/* Members ------------------------------------------------------------------------------------------------------------------ */

void sim_member_change(struct sim_member *member, bool is_member, dfs_time_ns now)
{
    if (is_member)
        member->away_since = DFS_NEVER;
    else if (member->away_since == DFS_NEVER)
        member->away_since = now;
}

struct disk_change {
    struct sim_copies *copies;
    uint32_t data;
};

/* The place of a server in `holders`. SIM_COPIES_PLACES_MAX: it has none, or none that sets of copies can name. */
static uint32_t place_of(const struct sim_block *block, uint32_t data)
{
    uint32_t place = 0;

    while (place < block->holders_count && place < SIM_COPIES_PLACES_MAX && block->holders[place].data != data)
        place++;
    return place < block->holders_count ? place : SIM_COPIES_PLACES_MAX;
}

static void copy_taken(void *arg, struct sim_block *block)
{
    const struct disk_change *change = arg;
    const uint32_t place = place_of(block, change->data);

    if (place < SIM_COPIES_PLACES_MAX)
        block->taken |= UINT64_C(1) << place;
    sim_risk_copy_gone(change->copies->risks, block, change->data, sim_world_now(change->copies->run->world));
}

void sim_copies_disk_change(struct sim_copies *copies, uint32_t data, const struct sim_disk *disk)
{
    struct disk_change change = {.copies = copies, .data = data};

    if (copies->members[data].disk == disk)
        return;
    copies->members[data].disk = disk;
    copies->members[data].replaced_at = sim_world_now(copies->run->world);
    sim_risk_each(copies->risks, data, copy_taken, &change);
}

/* Deletions ---------------------------------------------------------------------------------------------------------------- */

bool sim_copies_are_kept(const struct sim_run *run, const struct sim_version *version)
{
    const dfs_duration_ns keep = sim_setting_range(run->cluster, DFS_SETTING_AT_trash_keep, version->removed_at).min;

    if (version->snapshots > 0)
        return true;
    if (!version->committed && !version->is_stranded)
        return false;
    if (!version->removed || (version->committed && !version->changed_by->is_durable))
        return true;
    /* The clock of the metadata server may be a little fast. */
    return !version->is_purged && (!version->is_hidden || version->is_seen) &&
           sim_world_now(run->world) - version->removed_at + keep / 100 < keep;
}

/*
 * When a replica on a vanished disk stops counting, which may be in the future. If the disk vanishes before the block
 * has a surplus replica, the verification that precedes the deletion detects that. If it vanishes later, an idle data
 * server may not touch the disk until its next regular check, and then needs up to a second to confirm the loss.
 */
static dfs_time_ns vanished_since(const struct sim_disk *disk, const struct sim_block *block)
{
    const dfs_time_ns at = sim_disk_vanished_at(disk);

    if (at == DFS_NEVER || block->risk.over_since == 0 || at < block->risk.over_since)
        return at;
    return at + DATA_STORE_CHECK_NS + DFS_SECONDS;
}

/* Since when the copy does not count any more. DFS_NEVER: it counts. 0: it is bad, and metadata should have known. */
static dfs_time_ns lost_since(struct sim_run *run, uint32_t data, const struct sim_disk *disk,
                              const struct sim_block *block, const struct sim_file *file)
{
    const struct sim_member *member = &run->copies->members[data];
    /* A restored backup may be older than the drain. */
    const bool may_forget_drain = member->drained_since != DFS_NEVER && run->has_restored;
    dfs_time_ns since = dfs_time_min(member->away_since, may_forget_drain ? DFS_NEVER : member->drained_since);

    since = dfs_time_min(since, vanished_since(disk, block));
    /* No server can tell a forged copy from a good one until a reader reports it. */
    if (sim_block_is_file(run->copies, block, file) || sim_forged_state(run, block, data) == SIM_FORGED_UNKNOWN)
        return since;
    /* Before a surplus copy is removed, the other copies are read. Metadata cannot know of rot after that. */
    const dfs_time_ns rotted_at = sim_disk_rotted_at(disk, file);

    return rotted_at != DFS_NEVER && block->risk.over_since != 0 && rotted_at >= block->risk.over_since ? since : 0;
}

struct replacement {
    struct sim_copies *copies;
    const struct sim_block *block;
    char name[DFS_FILE_NAME_BYTES_MAX];
    bool found;
};

static bool replacement_look(void *arg, const char *name, const struct sim_file *file)
{
    struct replacement *wanted = arg;

    wanted->found = strncmp(name, wanted->name, strlen(wanted->name)) == 0 &&
                    sim_block_is_file(wanted->copies, wanted->block, file);
    return !wanted->found;
}

bool sim_copies_is_replaced(struct sim_run *run, const struct sim_disk *disk, const struct sim_block *block)
{
    struct replacement wanted = {.copies = run->copies, .block = block};

    dfs_block_name(&block->id, wanted.name);
    sim_store_each(disk, replacement_look, &wanted);
    return wanted.found;
}

/* Whether this holder crashed so recently that metadata could not know, and its copy was unsynced or its disk was
 * replaced. */
static bool is_just_lost(struct sim_run *run, const struct sim_block *block, uint32_t place, dfs_duration_ns lately)
{
    const uint32_t data = block->holders[place].data;
    const dfs_time_ns crashed_at = run->copies->members[data].crashed_at;

    if (place >= SIM_COPIES_PLACES_MAX || crashed_at == 0 || sim_world_now(run->world) - crashed_at >= lately)
        return false;
    const bool is_torn = block->is_async && (block->holding >> place & 1) != 0;
    const bool is_taken = (block->taken >> place & 1) != 0 && run->copies->members[data].replaced_at >= crashed_at;

    return (is_torn || is_taken) && !sim_copies_has(run, data, block);
}

/* Counts the copies on all servers but `data`. */
static void count_others(struct sim_run *run, uint32_t data, const struct sim_block *block,
                         struct sim_copies_left *ret_left, struct sim_host_set *holders)
{
    const dfs_duration_ns good_faith =
        GOOD_FAITH_INTERVALS * (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;

    for (uint32_t i = 0; i < block->holders_count; i++) {
        const uint32_t other = block->holders[i].data;
        const struct sim_disk *its = sim_host_disk(run->copies->hosts[other]);
        const struct sim_file *file = other == data ? NULL : sim_block_file(its, SIM_NOW, block);

        if (other != data && is_just_lost(run, block, i, good_faith)) {
            ret_left->just_lost++;
            ret_left->anywhere++;
            sim_host_set_add(holders, other);
            continue;
        }
        if (file == NULL)
            continue;
        const dfs_time_ns since = lost_since(run, other, its, block, file);

        ret_left->members += since == DFS_NEVER;
        ret_left->just_lost += since != DFS_NEVER && since > 0 && sim_world_now(run->world) < since + good_faith;
        if (since > 0 && sim_world_now(run->world) < dfs_time_add(since, good_faith))
            sim_host_set_add(holders, other);
        ret_left->anywhere += sim_copies_has(run, other, block);
    }
}

struct sim_copies_left sim_copies_standing(struct sim_run *run, const struct sim_block *block,
                                           struct sim_host_set *holders)
{
    struct sim_copies_left left = {.members = 0};

    count_others(run, UINT32_MAX, block, &left, holders);
    return left;
}

bool sim_copies_removed(struct sim_run *run, uint32_t data, const struct sim_disk *disk, const struct sim_block *block,
                        struct sim_copies_left *ret_left)
{
    const uint32_t place = place_of(block, data);
    const struct sim_file *removed = sim_block_file(disk, SIM_DURABLE, block);

    if (place == SIM_COPIES_PLACES_MAX || (block->holding >> place & 1) == 0)
        return false;
    *ret_left = (struct sim_copies_left){
        /* The removal is not durable yet. So stable storage still has the file, if it was ever synced. */
        .was_good = removed == NULL || sim_block_is_file(run->copies, block, removed),
        .was_corrupt = (block->corrupt >> place & 1) != 0,
    };
    count_others(run, data, block, ret_left, &(struct sim_host_set){{0}});
    return true;
}

static bool was_one_taken(struct sim_run *run, const struct sim_block *block)
{
    if (block->taken != 0 || block->is_forged)
        return true;
    for (uint32_t i = 0; i < block->holders_count; i++) {
        struct sim_host *host = run->copies->hosts[block->holders[i].data];
        const struct sim_disk *disk = sim_host_disk(host);
        const struct sim_file *file = sim_block_file(disk, SIM_NOW, block);
        const bool has_lost_cache = !sim_host_is_up(host) || sim_host_lives(host) > 1 || sim_disk_has_failed_sync(disk);

        if (block->is_async && has_lost_cache)
            return true;
        if (file == NULL && sim_packed_was_damaged(disk, &block->id))
            return true;
        if (file != NULL && (sim_disk_vanished_at(disk) != DFS_NEVER || sim_disk_rotted_at(disk, file) != DFS_NEVER))
            return true;
    }
    return false;
}

bool sim_copies_was_taken(struct sim_run *run, const struct sim_block *block)
{
    for (uint32_t i = 0; block->stripe != NULL && i < DFS_SHARDS; i++) {
        if (was_one_taken(run, block->stripe->shards[i]))
            return true;
    }
    return was_one_taken(run, block);
}
