/*
 * copies_count.c - reads block files on the simulated disks, and counts the good copies of each block.
 */
#include "sim/replicas/copies_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/replicas/shards.h"
#include "core/base/minmax.h"
#include "sim/replicas/policy.h"

#include <string.h>

/* Reads the whole file, and returns whether its checksums are right. */
static bool file_check(struct sim_copies *copies, const struct dfs_block_id *block, const struct sim_file *file,
                       uint32_t *ret_length, uint32_t *ret_crc)
{
    const uint64_t bytes = sim_file_bytes(file, SIM_NOW);

    if (bytes == 0 || bytes > DFS_BLOCK_BYTES_MAX + DFS_BLOCK_BYTES_MAX / 2)
        return false;
    if (copies->bytes_room < bytes) {
        copies->bytes = dfs_realloc_array(copies->bytes, bytes, 1);
        copies->bytes_room = bytes;
    }
    return sim_file_read(file, SIM_NOW, 0, copies->bytes, bytes) == bytes &&
           dfs_block_file_check(copies->bytes, bytes, block, ret_length, ret_crc);
}

/* Whether the file is right. Files with the same fingerprint have the same bytes and are read only once. */
static bool verifies(struct sim_copies *copies, struct sim_block *block, const struct sim_file *file)
{
    const uint64_t fingerprint = sim_file_fingerprint(file, SIM_NOW);
    uint32_t length;
    uint32_t crc;

    if (block->sound_fingerprint != 0 && block->sound_fingerprint == fingerprint)
        return true;
    if (block->bad_fingerprint != 0 && block->bad_fingerprint == fingerprint)
        return false;
    if (!file_check(copies, &block->id, file, &length, &crc)) {
        block->bad_fingerprint = fingerprint;
        return false;
    }
    block->sound_fingerprint = fingerprint;
    block->sound_length_bytes = length;
    block->sound_crc32c = crc;
    return true;
}

bool sim_copies_verifies(struct sim_run *run, const struct dfs_block_id *block, const struct sim_file *file)
{
    struct sim_block *known = sim_block_find(run->copies, block);
    uint32_t length;
    uint32_t crc;

    return known != NULL ? verifies(run->copies, known, file) : file_check(run->copies, block, file, &length, &crc);
}

bool sim_block_is_file(struct sim_copies *copies, const struct sim_block *block, const struct sim_file *file)
{
    struct sim_block *known = sim_block_find(copies, &block->id);

    DFS_ASSERT(known == block);
    if (!verifies(copies, known, file) || sim_forged_is_file(&copies->forged, block, file))
        return false;
    return block->length_bytes == 0 ||
           (known->sound_length_bytes == block->length_bytes && known->sound_crc32c == block->crc32c);
}

bool sim_copies_has(struct sim_run *run, uint32_t data, const struct sim_block *block)
{
    const struct sim_disk *disk = sim_host_disk(run->copies->hosts[data]);
    const struct sim_file *file = sim_block_file(disk, SIM_NOW, block);

    return file != NULL && sim_disk_vanished_at(disk) == DFS_NEVER && sim_block_is_file(run->copies, block, file);
}

static void count_copies(struct sim_run *run, struct sim_block *block, const struct sim_host_set *active,
                         struct sim_block_copies *ret_copies)
{
    memset(ret_copies, 0, sizeof *ret_copies);
    ret_copies->shards = sim_shards_on(run, block, active);
    for (uint32_t i = 0; i < block->holders_count; i++) {
        const uint32_t data = block->holders[i].data;
        const bool is_active = sim_host_set_has(active, 2 + data);
        const bool is_maintained = sim_host_set_has(&run->copies->maintained, 2 + data);
        struct sim_host *host = run->copies->hosts[data];

        if (!is_active && !is_maintained && (!sim_host_is_up(host) || sim_host_is_paused(host)))
            continue;
        if (!sim_copies_has(run, data, block) || sim_disk_is_unreadable(sim_host_disk(host)))
            continue;
        ret_copies->anywhere++;
        if (is_active) {
            ret_copies->good++;
            ret_copies->places |= i < SIM_COPIES_PLACES_MAX ? UINT64_C(1) << i : 0;
        } else if (is_maintained) {
            ret_copies->maintained++;
        }
    }
}

/*
 * Counts wrong copies on active servers, on disks where a fault has changed bytes. No one can know of them until a
 * client, a repair or a scrub reads them. The scrub may take longer than `settle`, and never finds a forged copy. A
 * copy that a crash has torn has no such excuse: its server knows that it was not synced.
 */
static uint32_t count_unread(struct sim_run *run, const struct sim_block *block, const struct sim_host_set *active)
{
    const struct sim_scenario *scenario = run->scenario;
    const bool is_found = block->found_bad || scenario->cluster.settings.scrub_interval_ns <= scenario->settle_ns;
    uint32_t count = 0;

    for (uint32_t i = 0; i < block->holders_count; i++) {
        const uint32_t data = block->holders[i].data;
        const struct sim_disk *disk = sim_host_disk(run->copies->hosts[data]);
        const struct sim_file *file = sim_block_file(disk, SIM_NOW, block);
        const enum sim_forged_state forged = sim_forged_state(run, block, data);

        if (file == NULL || !sim_host_set_has(active, 2 + data))
            continue;
        if (forged != SIM_FORGED_NOT)
            count += forged == SIM_FORGED_UNKNOWN;
        else if (!is_found && sim_host_set_has(&run->destroyed, 2 + data) && !sim_copies_has(run, data, block))
            count += !block->is_async || sim_disk_rotted_at(disk, file) != DFS_NEVER;
    }
    return count;
}

/* The different shards of a block: on active servers or those in maintenance; also with damage that nobody has read yet;
 * and on any server that runs. */
struct shard_counts {
    uint32_t maintained;
    uint32_t unread;
    uint32_t anywhere;
};

static struct shard_counts count_shards(struct sim_run *run, const struct sim_block *block,
                                        const struct sim_host_set *active)
{
    struct shard_counts counts = {0};

    for (uint32_t i = 0; block->stripe != NULL && i < DFS_SHARDS; i++) {
        struct sim_block_copies copies;

        count_copies(run, block->stripe->shards[i], active, &copies);
        counts.maintained += copies.good + copies.maintained > 0;
        counts.unread += copies.good + copies.maintained + count_unread(run, block->stripe->shards[i], active) > 0;
        counts.anywhere += copies.anywhere > 0;
    }
    return counts;
}

/* Its copy would take space that repair leaves to writes. */
static bool is_over_budget(struct sim_run *run, const struct sim_block *block, const struct sim_host_set *active)
{
    if (!run->copies->is_tight)
        return false;
    const struct sim_prospect prospect = sim_block_prospect(run, block, active, active);

    return prospect.permitted == SIM_USE_NONE && prospect.is_over_budget;
}

static void look_at_block(struct sim_run *run, const struct sim_version *version, struct sim_block *block,
                          const struct sim_host_set *active, uint32_t wanted_max, struct sim_copies_count *count)
{
    const uint32_t replication = sim_copies_wanted(run, &block->id);
    const uint32_t wanted = replication < wanted_max ? replication : wanted_max;
    struct sim_block_copies copies;
    bool is_missing = false;

    count_copies(run, block, active, &copies);
    count->blocks++;
    /* Fewer than four are of no use. The checker `repair` judges whether a server must get a second one. */
    const uint32_t shards_wanted = wanted > sim_shards_as_replicas(DFS_SHARDS)
                                       ? UINT32_MAX
                                       : (uint32_t)dfs_max(dfs_min(DFS_SHARDS, wanted_max), DFS_SHARDS_NEEDED);

    if (copies.good >= wanted || copies.shards >= shards_wanted) {
        count->whole++;
        if (copies.good < wanted)
            count->shards_short = (uint32_t)dfs_max(count->shards_short, DFS_SHARDS - copies.shards);
        return;
    }
    const struct shard_counts shards = count_shards(run, block, active);
    const bool is_drain_stuck =
        shards.anywhere > copies.shards && shards.anywhere >= DFS_SHARDS_NEEDED && !sim_shards_fit_on(run, active);

    count->under++;
    if (copies.anywhere == 0 && shards.anywhere < DFS_SHARDS_NEEDED)
        count->lost++;
    else if (copies.good + copies.maintained >= wanted || shards.maintained >= shards_wanted || is_drain_stuck)
        count->waiting++;
    else if (copies.good + copies.maintained + count_unread(run, block, active) >= wanted ||
             shards.unread >= shards_wanted)
        count->unread++;
    else if (is_over_budget(run, block, active))
        count->waiting++;
    else
        is_missing = true;
    count->missing += is_missing;
    if (is_missing ? count->missing > 1 : count->under > 1)
        return;
    count->first = block->id;
    count->first_of = version;
    count->first_copies = copies.good;
}

/* Those that are kept are spread over all: whatever the order of repair, one of them is among the last. */
static void missing_keep(struct sim_missing *missing, const struct sim_version *version, struct sim_block *block,
                         uint64_t number)
{
    if (number % missing->step != 0)
        return;
    if (missing->count == SIM_MISSING_KEPT) {
        for (size_t i = 0; i < SIM_MISSING_KEPT / 2; i++)
            missing->at[i] = missing->at[2 * i];
        missing->count = SIM_MISSING_KEPT / 2;
        missing->step *= 2;
    }
    missing->at[missing->count].version = version;
    missing->at[missing->count++].block = block;
}

bool sim_copies_still_miss(struct sim_run *run)
{
    struct sim_missing *missing = &run->copies->missing;
    struct sim_host_set active;
    const uint32_t count = missing->count == 0 ? 0 : sim_copies_active(run, &active);

    for (; missing->count > 0; missing->count--) {
        const struct sim_version *version = missing->at[missing->count - 1].version;
        struct sim_copies_count looked = {.active = count};

        if (sim_version_is_live(version))
            look_at_block(run, version, missing->at[missing->count - 1].block, &active, count, &looked);
        if (looked.missing > 0)
            return true;
    }
    return false;
}

static void look(struct sim_run *run, const char *path, const struct sim_host_set *active, uint32_t wanted_max,
                 struct sim_copies_count *ret_count)
{
    struct sim_copies *copies = run->copies;

    *ret_count = (struct sim_copies_count){.active = sim_host_set_count(active)};
    copies->is_tight = sim_budgets_are_tight(run);
    if (path == NULL)
        copies->missing = (struct sim_missing){.step = 1};
    dfs_list_each(at, &copies->live)
    {
        const struct sim_version *version = dfs_container_of(at, struct sim_version, of_live);

        if (path != NULL && !sim_version_has_name(version, path))
            continue;
        for (uint32_t j = 0; j < version->blocks_count; j++) {
            const uint64_t missing = ret_count->missing;

            if (version->blocks[j] == NULL)
                continue;
            look_at_block(run, version, version->blocks[j], active, wanted_max, ret_count);
            if (path == NULL && ret_count->missing > missing)
                missing_keep(&copies->missing, version, version->blocks[j], missing);
        }
    }
}

void sim_copies_look(struct sim_run *run, const char *path, struct sim_copies_count *ret_count)
{
    struct sim_host_set active;
    const uint32_t count = sim_copies_active(run, &active);

    look(run, path, &active, count, ret_count);
}

void sim_copies_look_on(struct sim_run *run, const char *path, const struct sim_host_set *servers,
                        struct sim_copies_count *ret_count)
{
    const uint32_t count = sim_host_set_count(servers);

    look(run, path, servers, count > 0 ? count : 1, ret_count);
    for (const struct sim_version *at = NULL;
         path == NULL && (at = sim_copies_version_next(run->copies, at)) != NULL;) {
        const bool is_only_kept = at->committed && at->removed && sim_copies_are_kept(run, at);

        for (uint32_t i = 0; is_only_kept && i < at->blocks_count; i++) {
            if (at->blocks[i] != NULL && at->blocks[i]->live == 0)
                look_at_block(run, at, at->blocks[i], servers, count > 0 ? count : 1, ret_count);
        }
    }
}

void sim_copies_look_kept(struct sim_run *run, struct sim_copies_count *ret_count)
{
    struct sim_host_set active;

    if (sim_copies_active(run, &active) > 0)
        sim_copies_look_on(run, NULL, &active, ret_count);
    else
        sim_copies_look(run, NULL, ret_count);
}

uint32_t sim_copies_each(struct sim_run *run,
                         void (*seen)(void *arg, const struct sim_version *version, const struct sim_block *block,
                                      const struct sim_block_copies *copies),
                         void *arg)
{
    struct sim_host_set active;
    const uint32_t count = sim_copies_active(run, &active);

    dfs_list_each(at, &run->copies->live)
    {
        const struct sim_version *version = dfs_container_of(at, struct sim_version, of_live);
        struct sim_block_copies copies;

        for (uint32_t i = 0; sim_version_is_live(version) && i < version->blocks_count; i++) {
            if (version->blocks[i] == NULL)
                continue;
            count_copies(run, version->blocks[i], &active, &copies);
            seen(arg, version, version->blocks[i], &copies);
        }
    }
    return count;
}

static void largest_raise(const struct sim_block *block, uint32_t *bytes)
{
    for (uint32_t i = 0; block != NULL && i < block->holders_count; i++) {
        if (block->length_bytes > bytes[block->holders[i].data])
            bytes[block->holders[i].data] = block->length_bytes;
    }
}

void sim_copies_largest(const struct sim_run *run, uint32_t *ret_bytes)
{
    memset(ret_bytes, 0, run->cluster->options.data * sizeof *ret_bytes);
    dfs_list_each(at, &run->copies->live)
    {
        const struct sim_version *version = dfs_container_of(at, struct sim_version, of_live);

        for (uint32_t i = 0; i < version->blocks_count; i++)
            largest_raise(version->blocks[i], ret_bytes);
    }
}
