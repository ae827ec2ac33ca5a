/*
 * references: a block that composed versions share exists as long as one of them needs it, and not longer.
 *
 * A composed version consists of new blocks and of blocks of older versions. When an older version is removed for good,
 * its blocks stay for those that still have them. The checker `copies` watches each removal of a good copy, and reports
 * under this name when only a composed version needs it. Here is the other half: at the end, no disk has a shared block
 * that nobody needs any more.
 */
#include "core/base/mem.h"
#include "core/data/data.h"
#include "sim/checkers/checkers.h"
#include "sim/checkers/kept.h"
#include "sim/replicas/copies.h"
#include "sim/nemesis/nemesis.h"
#include "sim/world/settings.h"
#include "sim/checkers/unlogged.h"
#include "sim/nemesis/heal.h"

#include <stdio.h>

/* The trash is emptied in time that metadata has served, and removals are ordered and carried out after that. */
#define SLACK_NS (30 * DFS_SECONDS)
#define SLACK_INTERVALS 20

struct state {
    dfs_time_ns waits_since; /* 0: the run has not waited for leftovers */
    struct sim_unlogged unlogged;
};

struct left {
    struct sim_run *run;
    const struct state *state;
    uint64_t count;
    const struct sim_block *first;
    uint64_t *may_keep; /* by data server: how many more replicas of earlier leaders' blocks */
};

static dfs_duration_ns patience(const struct sim_run *run)
{
    const struct dfs_settings *settings = &run->cluster->options.settings;
    const dfs_duration_ns keep_ns = sim_setting_range(run->cluster, DFS_SETTING_AT_trash_keep, 0).max;
    dfs_duration_ns pinned_ns = 0;

    /* Nothing is freed until the session of a mount that has crashed or is cut off times out. */
    for (uint32_t i = 0; i < run->cluster->options.mounts; i++) {
        if (sim_nemesis_touches(run->nemesis, 2 + run->cluster->options.data + i, sim_run_time(run)))
            pinned_ns = DFS_SESSION_TIMEOUT_NS;
    }
    return keep_ns + keep_ns / 100 + SLACK_NS + pinned_ns +
           SLACK_INTERVALS * (dfs_duration_ns)settings->heartbeat_interval_ns;
}

/* The earliest time at which a removed version can leave the trash. */
static dfs_time_ns expires_from(const struct sim_run *run, const struct sim_version *version)
{
    const bool skips_trash = version->is_hidden || version->is_purged;
    const dfs_duration_ns keep_ns =
        skips_trash ? 0 : sim_setting_range(run->cluster, DFS_SETTING_AT_trash_keep, version->removed_at).min;

    return version->removed_at + keep_ns - keep_ns / 100;
}

/* The version may have left the trash before metadata's newest start, and the orders to remove its blocks were lost with the one before. Now the blocks look like
 * those of a file that is missing in an older copy of the journal, and are kept for `lost_keep`. */
static bool may_be_forgotten(const struct sim_run *run, const struct sim_version *version)
{
    return expires_from(run, version) < sim_copies_metadata_since(run);
}

static bool may_be_needed(const struct sim_run *run, const struct sim_version *version)
{
    return !version->removed || !version->committed || version->snapshots > 0 ||
           sim_kept_for_lapsed(run, &version->file) || sim_kept_for_backup(run, &version->file) ||
           sim_world_now(run->world) - dfs_time_max(version->removed_at, version->unpinned_at) < patience(run);
}

/* An earlier leader had placed the block, and this replica missed the order to delete it: its repair ended too late, or
 * its server has rejoined since the version expired. Such a replica is kept for `lost_keep` too. */
static bool came_late(const struct sim_run *run, const struct sim_block *block, dfs_time_ns joined_at)
{
    const struct sim_version *version = sim_copies_version_of(run->copies, &block->id.file);

    if (version == NULL)
        return false;
    /* Preloaded files come from an earlier start too. */
    const bool is_old =
        version->committed_at == 0 || sim_run_world_time(run, version->committed_at) < sim_copies_metadata_since(run);

    return is_old && (block->is_late || expires_from(run, version) < joined_at);
}

static void on_shared(void *arg, const struct sim_block *block)
{
    struct left *left = arg;
    struct sim_host_set active;

    if (sim_copies_owner(left->run, &block->id, may_be_needed) != NULL)
        return;
    const bool is_forgotten = sim_copies_owner(left->run, &block->id, may_be_forgotten) != NULL;

    (void)sim_copies_active(left->run, &active);
    for (uint32_t i = 0; i < left->run->cluster->options.data; i++) {
        const dfs_time_ns since = sim_copies_active_since(left->run, i);

        if (!sim_host_set_has(&active, 2 + i) || since == DFS_NEVER ||
            sim_world_now(left->run->world) - since < patience(left->run) || !sim_copies_has(left->run, i, block))
            continue;
        if (sim_unless_healed(left->run,
                              sim_unlogged_has(&left->state->unlogged, left->run->cluster->data[i].host, &block->id)))
            continue;
        const bool has_missed_it = left->may_keep[i] > 0 && (is_forgotten || came_late(left->run, block, since));

        if (sim_unless_healed(left->run, SIM_MARK(left->run, DELETION_MISSED, has_missed_it)))
            left->may_keep[i]--;
        else
            left->first = left->count++ == 0 ? block : left->first;
    }
}

static struct left leftovers(struct sim_run *run, const struct state *state)
{
    struct left left = {
        .run = run, .state = state, .may_keep = dfs_alloc_zero_array(run->cluster->options.data + 1, sizeof(uint64_t))};

    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        left.may_keep[i] = sim_kept_blocks(run, i);
    sim_copies_shared_each(run, on_shared, &left);
    dfs_free(left.may_keep);
    left.may_keep = NULL;
    return left;
}

/* A program may have kept a removed file open until now, so its blocks get the time that deletion takes. */
static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    struct state *state = arg;

    if (run->cluster->options.mounts == 0 || leftovers(run, state).count == 0)
        return true;
    state->waits_since = state->waits_since == 0 ? sim_world_now(run->world) : state->waits_since;
    (void)snprintf(why, room, "shared blocks that no file version needs are still on disk");
    return sim_world_now(run->world) - state->waits_since >= SLACK_NS;
}

static void end(struct sim_run *run, void *arg, bool settled)
{
    char file[DFS_ID_TEXT_BYTES];

    if (!settled)
        return;
    const struct left left = leftovers(run, arg);

    if (left.count == 0)
        return;
    dfs_id_print(&left.first->id.file, file);
    sim_run_violation(run, "references", NULL,
                      "%llu replicas remain on disk although all file versions that shared their blocks are gone; the "
                      "first is block %u of file %s",
                      (unsigned long long)left.count, left.first->id.index, file);
}

static void on_removed(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    (void)when;
    sim_unlogged_note(run, &((struct state *)arg)->unlogged, seen);
}

static void close_state(struct sim_run *run, void *arg)
{
    (void)run;
    sim_unlogged_close(&((struct state *)arg)->unlogged);
}

static const struct sim_message_hook messages[] = {{DFS_MSG_REMOVE_DONE, SIM_SENT | SIM_BLIND, on_removed}};

const struct sim_checker sim_checker_references = {
    .name = "references",
    .state_bytes = sizeof(struct state),
    .hooks = {.messages = messages, .messages_count = 1, .at_rest = at_rest, .end = end, .close = close_state}};
