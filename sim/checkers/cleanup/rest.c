/*
 * Three checkers for the end of a run, when nothing moves any more.
 *
 * progress: the run does end. Metadata finishes its repairs and removals, every data server that runs without a fault is
 * a member, and no metadata server has given up or stays behind.
 *
 * accounting: metadata counts nothing as running, and its count of blocks that lack copies agrees with the disks. Its
 * data structures are consistent, also during the run.
 *
 * orphans: no disk of an active server has a block that belongs to no committed upload. The run waits for the blocks of
 * young uploads to expire.
 */
#include "core/base/mem.h"
#include "core/data/data.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/repair.h"
#include "core/meta/copies/replication.h"
#include "core/meta/failover/fetch.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "sim/checkers/checkers.h"
#include "sim/checkers/consistency/sharing.h"
#include "sim/checkers/kept.h"
#include "sim/replicas/copies.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/packed.h"
#include "sim/replicas/shards.h"
#include "core/meta/copies/conversions.h"
#include "sim/checkers/unlogged.h"
#include "sim/nemesis/heal.h"

#include <stdio.h>
#include <string.h>

/* progress ------------------------------------------------------------------------------------------------------------- */

/* When no message of repair, trimming or removal has passed for both of these times, whatever is still counted as
 * running will never end. They are longer than every timeout of metadata: a refused removal is ordered again after five
 * intervals. */
#define QUIET_NS (60 * DFS_SECONDS)
#define QUIET_INTERVALS 6

/* A metadata server that gives up is started again after five seconds, and may give up again. */
#define GIVEN_UP_NS (10 * DFS_SECONDS)

struct quiet {
    dfs_time_ns given_up_at; /* when a metadata server was last seen that had given up; 0: never */
    dfs_time_ns moved_at;    /* when such a message was last sent, in the world's time */
    bool is_busy;            /* when at_rest last looked */
};

static void on_moved(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct quiet *quiet = arg;

    (void)seen, (void)when;
    quiet->moved_at = sim_world_now(run->world);
}

static const struct sim_message_hook moving_messages[] = {
    {.number = DFS_MSG_COPY, .when = SIM_SENT | SIM_BLIND, .seen = on_moved},
    {.number = DFS_MSG_COPY_DONE, .when = SIM_SENT | SIM_BLIND, .seen = on_moved},
    {.number = DFS_MSG_REMOVE_BLOCK, .when = SIM_SENT | SIM_BLIND, .seen = on_moved},
    {.number = DFS_MSG_REMOVE_DONE, .when = SIM_SENT | SIM_BLIND, .seen = on_moved},
    {.number = DFS_MSG_VERIFY, .when = SIM_SENT | SIM_BLIND, .seen = on_moved},
    {.number = DFS_MSG_VERIFY_SHARDS, .when = SIM_SENT | SIM_BLIND, .seen = on_moved},
    {.number = DFS_MSG_BLOCK_COPY, .when = SIM_SENT | SIM_BLIND, .seen = on_moved},
    {.number = DFS_MSG_JOIN, .when = SIM_SENT | SIM_BLIND, .seen = on_moved},
};

/* A server that runs without a fault must be a member again, even if it was refused several times. */
static bool members_at_rest(struct sim_run *run, const struct dfs_meta *meta, char *why, size_t room)
{
    struct dfs_meta_node_view view;

    if (run->nemesis == NULL || sim_nemesis_touches_metadata(run->nemesis, 0))
        return true;
    for (size_t i = 0; dfs_meta_node_at(meta, i, &view); i++) {
        const uint32_t data = sim_checker_data_index(run, &view.node);

        if (data == UINT32_MAX || view.state == DFS_NODE_ACTIVE || view.state == DFS_NODE_DRAINING ||
            sim_nemesis_touches(run->nemesis, 2 + data, 0))
            continue;
        (void)snprintf(why, room, "d%u is running and unaffected by faults, but the metadata server considers it %s",
                       data + 1, dfs_node_state_name(view.state));
        return false;
    }
    return true;
}

/* Whether a standby still lacks a checkpoint, although nothing keeps it from fetching one. */
static bool is_left_behind(const struct sim_run *run, const struct sim_host *host, const struct dfs_meta *standby)
{
    return meta_fetch_is_running(standby) && !sim_nemesis_touches(run->nemesis, sim_host_index(host), 0) &&
           !sim_nemesis_touches_metadata(run->nemesis, 0);
}

/* Of several metadata servers, those that do not lead must be able to. Exempt: the journal was put back, which only an
 * operator can fix, or the server was removed. */
static bool standbys_follow(const struct sim_run *run, struct quiet *quiet, char *why, size_t room)
{
    const dfs_time_ns now = sim_world_now(run->world);

    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        struct sim_host *host = sim_cluster_meta_node(run->cluster, i)->host;
        const struct dfs_meta *machine = sim_host_machine(host);
        const char *words = "";
        const enum dfs_status status = machine != NULL ? dfs_meta_failure(machine, &words) : DFS_OK;

        if (status == DFS_OK && machine != NULL && is_left_behind(run, host, machine)) {
            (void)snprintf(why, room, "%s has not caught up with the leader", sim_host_name(host));
            return false;
        }
        if (status == DFS_OK || status == DFS_SUPERSEDED ||
            (status == DFS_BAD_CONFIG && sim_cluster_meta_node(run->cluster, i)->may_be_revoked))
            continue;
        (void)snprintf(why, room, "%s exited with an error: %s", sim_host_name(host), words);
        quiet->given_up_at = now;
        return false;
    }
    (void)snprintf(why, room, "a metadata server exited with an error and was restarted");
    return quiet->given_up_at == 0 || now - quiet->given_up_at >= GIVEN_UP_NS;
}

static uint32_t count_usable(struct sim_run *run, const struct sim_block *block, const struct sim_host_set *active)
{
    uint32_t usable = 0;

    for (uint32_t k = 0; k < block->holders_count; k++)
        usable += sim_host_set_has(active, 2 + block->holders[k].data) &&
                  (block->corrupt >> k % SIM_COPIES_PLACES_MAX & 1) == 0 &&
                  sim_copies_has(run, block->holders[k].data, block);
    return usable;
}

static bool has_all_shards(struct sim_run *run, const struct sim_block *block, const struct sim_host_set *active)
{
    uint32_t shards = 0;

    for (uint32_t i = 0; block->stripe != NULL && i < DFS_SHARDS; i++)
        shards += count_usable(run, block->stripe->shards[i], active) > 0;
    return shards == DFS_SHARDS && sim_copies_wanted(run, &block->id) <= sim_shards_as_replicas(shards);
}

/* Whether a block of any version that the leader keeps, be it in the trash, lacks a usable replica. */
static bool lacks_replicas(struct sim_run *run, const struct dfs_meta *meta)
{
    struct sim_host_set active;

    (void)sim_copies_active(run, &active);
    for (const struct sim_version *version = NULL; (version = sim_copies_version_next(run->copies, version)) != NULL;) {
        for (uint32_t i = 0; i < version->blocks_count && meta_namespace_file(meta->ns, &version->file) != NULL; i++) {
            const struct sim_block *block = version->blocks[i];

            if (block != NULL && count_usable(run, block, &active) < sim_copies_wanted(run, &block->id) &&
                !has_all_shards(run, block, &active))
                return true;
        }
    }
    return false;
}

/* Stale counters do not keep a run from ending; the checker `accounting` reports them. */
/* A server in maintenance is told which blocks to remove when it comes back. */
static uint64_t count_deferred(const struct dfs_meta *meta)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        count += node->state == DFS_NODE_MAINTENANCE ? node->removals->count + node->removals->forgot : 0;
    }
    return count;
}

static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct quiet *quiet = arg;
    struct dfs_meta_accounting account;

    if (meta == NULL || !dfs_meta_is_ready(meta)) {
        (void)snprintf(why, room, "the metadata server is not serving requests");
        return !sim_cluster_any_meta_is_up(run->cluster);
    }
    if (!standbys_follow(run, quiet, why, room) || !members_at_rest(run, meta, why, room))
        return false;
    dfs_meta_account(meta, &account);
    const bool was_busy = quiet->is_busy;

    quiet->is_busy = account.copies_running != 0 || account.removals_waiting != 0 ||
                     meta_replication_is_pending(meta) || meta_conversions_are_busy(meta) ||
                     (account.blocks_under != 0 && !lacks_replicas(run, meta));
    if (!quiet->is_busy)
        return true;
    /* The work may have just begun, for example because a session has timed out. Safe mode ends by itself. */
    if (!was_busy || (account.removals_waiting > count_deferred(meta) && meta_deletions_are_held(meta)))
        quiet->moved_at = sim_world_now(run->world);
    (void)snprintf(why, room, "the metadata server has %llu block transfers and %llu deletions in progress",
                   (unsigned long long)account.copies_running, (unsigned long long)account.removals_waiting);
    return sim_world_now(run->world) - quiet->moved_at >=
           dfs_time_max(QUIET_NS,
                        QUIET_INTERVALS * (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns);
}

const struct sim_checker sim_checker_progress = {
    .name = "progress",
    .state_bytes = sizeof(struct quiet),
    .hooks = {.messages = moving_messages,
              .messages_count = sizeof moving_messages / sizeof moving_messages[0],
              .at_rest = at_rest}};

/* accounting ----------------------------------------------------------------------------------------------------------- */

struct accounting {
    uint64_t steps; /* of metadata servers */
    uint64_t check_at;
};

static void structures_check(struct sim_run *run)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    if (meta == NULL || !dfs_meta_is_ready(meta))
        return;
    const char *broken = !meta_namespace_is_sound(meta->ns)    ? "namespace"
                         : !meta_blockmap_is_sound(meta->map)  ? "block map"
                         : !meta_repair_is_sound(meta->repair) ? "repair queues"
                                                               : sim_sharing_fault(meta);

    if (broken != NULL)
        sim_run_violation(run, "accounting", sim_cluster_meta_host(run->cluster),
                          "an internal data structure of the metadata server (%s) is inconsistent", broken);
}

/* Checking takes time in proportion to the state, so it is done ever more rarely. */
static void accounting_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                            dfs_time_ns deadline)
{
    struct accounting *accounting = arg;

    (void)host, (void)event, (void)deadline;
    if (++accounting->steps < accounting->check_at + run->files_held)
        return;
    accounting->check_at = accounting->steps * 3 / 2;
    structures_check(run);
}

static void accounting_end(struct sim_run *run, void *arg, bool settled)
{
    struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct dfs_meta_accounting account;

    (void)arg;
    structures_check(run);
    if (!settled || meta == NULL || !dfs_meta_is_ready(meta))
        return;
    dfs_meta_account(meta, &account);
    if (account.copies_running != 0)
        sim_run_violation(run, "accounting", sim_cluster_meta_host(run->cluster),
                          "the cluster is idle, but %llu block transfers are still counted as running",
                          (unsigned long long)account.copies_running);
    if (account.receiving_bytes != 0)
        sim_run_violation(run, "accounting", sim_cluster_meta_host(run->cluster),
                          "the cluster is idle, but %llu bytes are still reserved for block transfers",
                          (unsigned long long)account.receiving_bytes);
    if (account.removals_waiting != count_deferred(meta))
        sim_run_violation(run, "accounting", sim_cluster_meta_host(run->cluster),
                          "the cluster is idle, but %llu deletions are still counted as pending",
                          (unsigned long long)account.removals_waiting);
    if (account.blocks_under != 0 && !lacks_replicas(run, meta))
        sim_run_violation(
            run, "accounting", sim_cluster_meta_host(run->cluster),
            "the metadata server counts %llu under-replicated blocks, but all blocks have enough replicas on disk",
            (unsigned long long)account.blocks_under);
}

const struct sim_checker sim_checker_accounting = {
    .name = "accounting",
    .state_bytes = sizeof(struct accounting),
    .hooks = {.steps = 1u << DFS_ROLE_META, .after_step = accounting_step, .end = accounting_end}};

/* orphans -------------------------------------------------------------------------------------------------------------- */

/* After this many intervals a removal was ordered, carried out and synced. */
#define ORPHAN_INTERVALS 20

/* Pause between two scans of the disks while the run waits for blocks to be removed. */
#define SCAN_AGAIN_NS (1 * DFS_SECONDS)

/* The part of a file's record that belongs to the checker `orphans`. */
struct upload {
    bool is_planned;
    dfs_time_ns begun_at;      /* in the world's time, when `is_planned` */
    dfs_time_ns active_at;     /* when a message last showed that the upload goes on */
    const struct sim_host *by; /* the metadata server that has planned it; NULL: not seen */
};

struct state {
    size_t part;              /* offset of struct upload in a file's record */
    dfs_time_ns scanned_at;   /* when the disks were last scanned; 0: not yet */
    dfs_time_ns started_at;   /* metadata's newest start after time 0, in the world's time; 0: there was none */
    dfs_time_ns *reported_at; /* when each data server last sent JOIN or REMOVE_DONE, or was told to rejoin */
    struct sim_unlogged unlogged;
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    state->part = sim_files_part(&run->ledger.files, sizeof(struct upload));
    state->reported_at = dfs_alloc_zero_array(run->cluster->options.data + 1, sizeof *state->reported_at);
    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        state->reported_at[i] = DFS_NEVER;
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_free(state->reported_at);
    sim_unlogged_close(&state->unlogged);
}

static void note_activity(struct sim_run *run, const struct state *state, const struct dfs_id *file)
{
    struct upload *upload = sim_about_part(sim_files_of(&run->ledger.files, file), state->part);

    if (!upload->is_planned)
        *upload = (struct upload){.is_planned = true, .begun_at = sim_world_now(run->world)};
    upload->active_at = sim_world_now(run->world);
}

static void on_plan(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_put_plan *plan = seen->body;
    const struct state *state = arg;

    (void)when;
    if (plan == NULL)
        return;
    note_activity(run, arg, &plan->file);
    ((struct upload *)sim_about_part(sim_files_of(&run->ledger.files, &plan->file), state->part))->by =
        seen->message->from;
}

static void on_place(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_put_place *place = seen->body;

    (void)when;
    if (place != NULL)
        note_activity(run, arg, &place->file);
}

/* A block that was published while a connection was broken is reported over the next one, and may appear here late. */
static void on_events(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_block_events *events = seen->body;

    (void)when;
    for (uint32_t i = 0; events != NULL && i < events->changes_count; i++) {
        if (events->changes[i].kind == DFS_CHANGE_ADDED)
            note_activity(run, arg, &events->changes[i].block.file);
    }
}

static void on_commit(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_put_commit *commit = seen->body;

    (void)when;
    if (commit != NULL)
        note_activity(run, arg, &commit->file);
}

static void note_report(struct sim_run *run, struct state *state, const struct sim_host *host)
{
    const struct sim_node *node = sim_cluster_node(run->cluster, host);
    const uint32_t index = node == NULL ? UINT32_MAX : sim_checker_data_index(run, &node->id);

    if (index != UINT32_MAX)
        state->reported_at[index] = sim_world_now(run->world);
}

static void on_report(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    (void)when;
    note_report(run, arg, seen->message->from);
}

static void on_removed(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    on_report(run, arg, seen, when);
    sim_unlogged_note(run, &((struct state *)arg)->unlogged, seen);
}

/* The leader stops counting the blocks that it has kept as soon as it asks for a new inventory. */
static void on_status(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_status *status = seen->body;

    (void)when;
    if (status != NULL && status->status == DFS_STALE_INCARNATION)
        note_report(run, arg, seen->message->to);
}

/* An upload that is silent may keep its blocks for this time. */
static dfs_duration_ns young_ns(const struct sim_run *run)
{
    const struct dfs_settings *settings = &run->cluster->options.settings;

    return (dfs_duration_ns)settings->upload_lease_ns +
           ORPHAN_INTERVALS * (dfs_duration_ns)settings->heartbeat_interval_ns;
}

struct scan {
    struct sim_run *run;
    struct state *state;
    struct sim_host *host;
    bool strict;
    uint64_t may_keep; /* how many more blocks of earlier leaders */
    uint64_t orphans;
    struct dfs_block_id first;
};

/* A metadata server that another one has just replaced may still have planned it. */
static bool is_of_another_start(const struct sim_run *run, const struct state *state, const struct upload *upload)
{
    return upload->begun_at < state->started_at ||
           (upload->by != NULL && upload->by != sim_cluster_meta_host(run->cluster));
}

static bool is_visible(const struct sim_run *run, const struct sim_version *version)
{
    (void)run;
    return version->committed || version->is_stranded;
}

static bool check_block(void *arg, const char *name, const struct sim_file *file)
{
    struct scan *scan = arg;
    struct dfs_block_id block;

    (void)file;
    if (!dfs_block_name_parse(name, &block))
        return true;
    if (dfs_generation_is_shard(block.generation))
        block = dfs_shard_block(&block);
    /* Blocks of a committed version belong to it if they have its generation. Removed versions stay in the trash for a
     * time of their own. */
    if (sim_copies_block(scan->run->copies, &block) != NULL && sim_copies_owner(scan->run, &block, is_visible) != NULL)
        return true;
    struct sim_about *about = sim_files_find(&scan->run->ledger.files, &block.file);
    struct upload *upload = about == NULL ? NULL : sim_about_part(about, scan->state->part);
    const dfs_duration_ns young = young_ns(scan->run);

    if (upload != NULL && sim_kept_stream(scan->run, &block.file)) { /* its mount may only be paused */
        upload->active_at = sim_world_now(scan->run->world);
        return true;
    }
    if (!scan->strict && upload != NULL && upload->is_planned &&
        sim_world_now(scan->run->world) - upload->active_at < young)
        return true;
    if (sim_unless_healed(scan->run, sim_unlogged_has(&scan->state->unlogged, scan->host, &block)))
        return true;
    if (sim_unless_healed(scan->run, upload != NULL && scan->may_keep > 0 &&
                                         is_of_another_start(scan->run, scan->state, upload))) {
        scan->may_keep--;
        return true;
    }
    if (scan->orphans++ == 0)
        scan->first = block;
    return true;
}

/* Counts the blocks on disks of active servers that belong to no file. *ret_scan: the scan of the first such server.
 * `strict` also counts blocks of young uploads. */
static uint64_t orphans_count(struct sim_run *run, struct state *state, bool strict, struct scan *ret_scan)
{
    struct sim_host_set active;
    uint64_t count = 0;

    (void)sim_copies_active(run, &active);
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        struct scan scan = {.run = run, .state = state, .host = run->cluster->data[i].host, .strict = strict};

        if (!sim_host_set_has(&active, i + 2))
            continue;
        scan.may_keep = sim_kept_blocks(run, i);
        sim_store_each(sim_host_disk(sim_copies_host(run, i)), check_block, &scan);
        if (scan.orphans == 0)
            continue;
        if (count == 0)
            *ret_scan = scan;
        count += scan.orphans;
    }
    return count;
}

static bool is_lately(const struct sim_run *run, dfs_time_ns since)
{
    const dfs_duration_ns interval = (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;

    return since != DFS_NEVER && sim_world_now(run->world) - since < ORPHAN_INTERVALS * interval;
}

/* Tells whether metadata may still be removing blocks from this server. It removes the unknown blocks of an inventory a
 * few at a time, and may need another inventory for the rest. So the run waits after a recent join or report. */
static bool may_still_remove(const struct sim_run *run, const struct state *state, const struct sim_host *host)
{
    const uint32_t data = sim_checker_data_index(run, &sim_cluster_node(run->cluster, host)->id);

    return is_lately(run, sim_copies_active_since(run, data)) || is_lately(run, state->reported_at[data]);
}

static void on_metadata(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    struct state *state = arg;

    (void)host;
    if (change == SIM_HOST_STARTED && run->zero != DFS_NEVER)
        state->started_at = sim_world_now(run->world);
}

static bool orphans_at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    struct state *state = arg;
    const dfs_time_ns now = sim_world_now(run->world);
    const dfs_time_ns end =
        sim_run_world_time(run, (dfs_time_ns)(run->scenario->duration_ns + run->scenario->settle_ns));
    struct scan scan = {0};
    char text[DFS_ID_TEXT_BYTES];

    if (!sim_cluster_any_meta_is_up(run->cluster))
        return true;
    if (state->scanned_at != 0 && now - state->scanned_at < SCAN_AGAIN_NS) {
        (void)snprintf(why, room, "blocks of abandoned uploads are still on disk");
        return false;
    }
    const uint64_t count = orphans_count(run, state, true, &scan);

    if (count == 0)
        return true;
    const bool are_young = orphans_count(run, state, false, &scan) == 0;

    /* If they are not young, waiting does not help: orphans_end reports them. With a long lease, the run ends before
     * they expire. */
    if ((!are_young && !may_still_remove(run, state, scan.host)) ||
        sim_unless_healed(run, are_young && now + young_ns(run) > end))
        return true;
    state->scanned_at = now;
    dfs_id_print(&scan.first.file, text);
    (void)snprintf(why, room,
                   "%llu blocks of abandoned uploads are still on disk; the first is on %s and belongs to file %s",
                   (unsigned long long)count, sim_host_name(scan.host), text);
    return false;
}

static void orphans_end(struct sim_run *run, void *arg, bool settled)
{
    struct state *state = arg;
    struct scan scan;
    char text[DFS_ID_TEXT_BYTES];

    if (!settled || !sim_cluster_any_meta_is_up(run->cluster))
        return;
    const uint64_t count = orphans_count(run, state, false, &scan);

    if (count == 0)
        return;
    dfs_id_print(&scan.first.file, text);
    sim_run_violation(run, "orphans", scan.host,
                      "at the end of the run, %llu blocks that belong to no file remain on disk; "
                      "the first is block %u, generation %u of file %s",
                      (unsigned long long)count, scan.first.index, scan.first.generation, text);
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_PUT_PLAN, .when = SIM_SENT, .seen = on_plan},
    {.number = DFS_MSG_PUT_PLACE, .when = SIM_DELIVERED, .seen = on_place},
    {.number = DFS_MSG_PUT_COMMIT, .when = SIM_DELIVERED, .seen = on_commit},
    {.number = DFS_MSG_BLOCK_EVENTS, .when = SIM_DELIVERED, .seen = on_events},
    {.number = DFS_MSG_JOIN, .when = SIM_SENT | SIM_BLIND, .seen = on_report},
    {.number = DFS_MSG_REMOVE_DONE, .when = SIM_SENT | SIM_BLIND, .seen = on_removed},
    {.number = DFS_MSG_STATUS, .when = SIM_SENT, .seen = on_status},
};

const struct sim_checker sim_checker_orphans = {.name = "orphans",
                                                .state_bytes = sizeof(struct state),
                                                .hooks = {.init = init,
                                                          .close = close_state,
                                                          .messages = messages,
                                                          .messages_count = sizeof messages / sizeof messages[0],
                                                          .metadata_changed = on_metadata,
                                                          .at_rest = orphans_at_rest,
                                                          .end = orphans_end}};
