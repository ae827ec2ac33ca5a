/*
 * sessions: an idle session costs no journal writes, and what only sessions need is freed.
 *
 * A run is not at rest while the leader has a hidden version or a reservation that no lapsed session holds. Both are
 * invisible to clients, so this reads the leader's private state.
 */
#include "core/files/files_internal.h"
#include "core/meta/failover/writable.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/space.h"
#include "core/meta/persist/trash.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/sessions.h"
#include "sim/checkers/checkers.h"
#include "sim/checkers/kept.h"
#include "sim/nemesis/heal.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/copies.h"
#include "sim/world/exemptions.h"

#include <stdio.h>

/* The step of a RENEW may also expire a version, but not this many times in a row. */
#define WRITING_RENEWALS_MAX 8

struct state {
    bool is_renewing; /* a RENEW has reached the leader in this step */
    uint64_t batch;   /* of the journal before it */
    uint64_t records;
    uint64_t holds;
    uint32_t writing;        /* consecutive renewals that have written to the journal */
    dfs_time_ns waits_since; /* for hidden versions and reservations; 0: not yet */
};

static void on_renew(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct state *state = arg;

    (void)when;
    if (seen->message->to != sim_cluster_meta_host(run->cluster) || meta == NULL || !dfs_meta_is_ready(meta))
        return;
    state->is_renewing = true;
    state->batch = meta_journal_newest(meta->journal);
    state->records = meta->journal->open_records;
    state->holds = meta->sessions->holds_by_entry.count;
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    struct state *state = arg;

    (void)event, (void)deadline;
    if (!state->is_renewing || host != sim_cluster_meta_host(run->cluster))
        return;
    state->is_renewing = false;
    if (meta->sessions->holds_by_entry.count < state->holds)
        return; /* it has ended reservations, which a busy mount keeps leaving behind */
    if (meta_journal_newest(meta->journal) == state->batch && meta->journal->open_records <= state->records)
        state->writing = 0;
    else if (++state->writing == WRITING_RENEWALS_MAX)
        sim_run_violation(
            run, "sessions", host,
            "%d session renewals in a row each caused a journal write, although renewals should rarely write anything",
            WRITING_RENEWALS_MAX);
}

static bool is_held_by_lapsed(const struct dfs_meta *meta, uint64_t entry)
{
    for (const struct meta_hold *hold = meta_holds_of_entry(meta->sessions, entry, 0); hold != NULL;
         hold = meta_holds_of_entry(meta->sessions, entry, hold->session)) {
        if (hold->reserves && meta_sessions_find(meta->sessions, hold->session)->has_lapsed)
            return true;
    }
    return false;
}

static void note_restore(void *arg, const struct sim_begun_fault *begun)
{
    *(bool *)arg |= begun->fault->restored || begun->fault->journal == SIM_JOURNAL_RECOVERED;
}

/* NULL: there is none, or the leader cannot free anything now. */
static const struct meta_version *leftover(struct sim_run *run)
{
    struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    bool was_restored = sim_nemesis_was_outdated(run->nemesis, 0);
    const struct meta_version *version;
    meta_version_no number = 1;

    if (meta == NULL || !dfs_meta_is_ready(meta) || meta_no_changes_now(meta) != NULL ||
        meta_journal_is_full(meta->journal))
        return NULL;
    sim_nemesis_each(run->nemesis, note_restore, &was_restored);
    while ((version = meta_namespace_each(meta->ns, &number)) != NULL) {
        const struct sim_version *known = sim_copies_version_of(run->copies, &version->file.id);

        if (version->path == 0 || (known != NULL && known->snapshots > 0) ||
            (meta_version_is_hidden(version) &&
             SIM_EXEMPT(run, SESSIONS_RESTORED, was_restored && meta_trash_hold_ns(meta, version) > 0)))
            continue;
        if ((meta_version_is_hidden(version) && !sim_kept_for_lapsed(run, &version->file.id)) ||
            (meta_version_is_reserved(version) && !is_held_by_lapsed(meta, version->entry)))
            return version;
    }
    return NULL;
}

/* A closed file keeps its reservation while write-behind retries its commit, which can outlast a session timeout. */
static bool has_queued_changes(const struct sim_cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->options.mounts; i++) {
        const struct dfs_files *files = sim_host_machine(cluster->clients[i].host);

        if (files != NULL && files->queue.count > 0)
            return true;
    }
    return false;
}

/* A dead client delays the freeing by its session's timeout, which begins anew at a failover. */
static dfs_time_ns overdue_at(const struct sim_run *run, const struct state *state)
{
    return dfs_time_max(state->waits_since, sim_copies_metadata_since(run)) + DFS_SESSION_TIMEOUT_NS * 3 / 2;
}

static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    const dfs_time_ns now = sim_world_now(run->world);
    const dfs_time_ns end =
        sim_run_world_time(run, (dfs_time_ns)(run->scenario->duration_ns + run->scenario->settle_ns));
    struct state *state = arg;

    if (leftover(run) == NULL) {
        state->waits_since = 0;
        return true;
    }
    if (state->waits_since == 0 || has_queued_changes(run->cluster))
        state->waits_since = now;
    (void)snprintf(why, room,
                   "the metadata server still keeps a temporary file version or a reserved file name for a mount");
    return now >= overdue_at(run, state) || sim_unless_healed(run, overdue_at(run, state) + DFS_SECONDS > end);
}

static void end(struct sim_run *run, void *arg, bool settled)
{
    const struct state *state = arg;
    const struct meta_version *version = settled ? leftover(run) : NULL;
    char path[DFS_PATH_BYTES_MAX];

    if (version == NULL ||
        sim_unless_healed(run, state->waits_since == 0 || sim_world_now(run->world) < overdue_at(run, state)))
        return;
    const struct meta_namespace *ns = sim_cluster_meta(run->cluster)->ns;
    const size_t bytes = meta_path_write(ns, meta_version_path(ns, version), path);

    sim_run_violation(run, "sessions", sim_cluster_meta_host(run->cluster),
                      "the metadata server has leaked %s \"%.*s\": it still exists although "
                      "all files are closed and the session timeout has passed",
                      meta_version_is_hidden(version) ? "a hidden version of the file"
                                                      : "a mount's reservation of the name",
                      (int)bytes, path);
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_RENEW, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_renew},
};

const struct sim_checker sim_checker_sessions = {.name = "sessions",
                                                 .state_bytes = sizeof(struct state),
                                                 .hooks = {.messages = messages,
                                                           .messages_count = 1,
                                                           .steps = 1u << DFS_ROLE_META,
                                                           .after_step = after_step,
                                                           .at_rest = at_rest,
                                                           .end = end}};
