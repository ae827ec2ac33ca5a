#include "core/files/handover/suspend.h"

#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/files/behind/write_leases.h"
#include "core/files/cache/predecessor.h"
#include "core/files/cache/session.h"
#include "core/files/commit/compact.h"
#include "core/files/commit/writeback.h"
#include "core/files/handover/cargo.h"
#include "core/files/handover/leaves.h"
#include "core/files/locks/grants.h"
#include "core/files/locks/locks.h"

#include <stdio.h>

/* An invalidation that takes longer is presumed to wait for a request in the kernel's queue. */
#define STALL_NS (10 * DFS_MILLISECONDS)

/* As long as a timed commit waits for an append that is certainly complete. */
#define GATHER_NS (500 * DFS_MILLISECONDS)

/* The requests that have waited during the pause go first. */
#define CATCH_UP_NS (100 * DFS_MILLISECONDS)

/* It doubles with each attempt, for mounts with very many files that are written all the time. */
#define FIRST_PAUSE_MAX_NS (2 * DFS_SECONDS)

#define CALL_WORDS "a call is still in progress; see dfs status"
#define SERVERS_WORDS "the servers have not responded; see dfs status"

/* Why the suspension cannot proceed yet. */
struct obstacle {
    const char *words;             /* NULL: it can */
    const struct files_node *node; /* or NULL */
};

enum dfs_files_suspension dfs_files_suspension(const struct dfs_files *files)
{
    return files->suspension != NULL ? files->suspension->phase : DFS_FILES_SERVING;
}

/* Obstacles -------------------------------------------------------------------------------------------------------- */

static struct obstacle find_dirty(const struct dfs_files *files, const char *(*test)(const struct files_dirty *dirty))
{
    dfs_list_each(at, &files->dirty_files)
    {
        const struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);
        const char *words = test(dirty);

        if (words != NULL)
            return (struct obstacle){words, dirty->node};
    }
    return (struct obstacle){.words = NULL};
}

static const char *why_lost(const struct files_dirty *dirty)
{
    return dirty->lost != DFS_OK ? "some writes to this open file were lost; close it first" : NULL;
}

static const char *why_unstored(const struct files_dirty *dirty)
{
    return dfs_files_policy_must_store(dirty) ? "its changes are still being uploaded; try again, or see dfs status"
                                              : NULL;
}

static const char *why_writer_is_needed(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;
    const bool may_be_partial = dirty->may_be_gathered && dirty->size_bytes > dirty->edits.append_from &&
                                files->clock.now < files->suspension->prepared_at + GATHER_NS;

    if (dirty->edits.written.bytes > 0 && !dfs_files_policy_may_store(dirty) && !dfs_files_policy_is_refused(dirty))
        return "the file is partly written, and cannot be handed over until its program closes or syncs it";
    return dirty->split_handle != 0 || may_be_partial ? "an append to the file is incomplete" : NULL;
}

static const char *why_busy(const struct files_dirty *dirty)
{
    const bool is_portable = dirty->edits.written.bytes == 0 || dfs_files_cargo_is_ready(dirty);
    const bool is_quiet = dirty->phase == FILES_DIRTY_IDLE && is_portable && dirty->pins == 0 &&
                          dfs_list_empty(&dirty->fills) && !dfs_files_call_runs(&dirty->truncation.call);

    return is_quiet ? NULL : "its changes are still being uploaded; try again, or see dfs status";
}

/* No waiting removes these. */
static struct obstacle permanent_obstacle(const struct dfs_files *files)
{
    if (dfs_files_is_ending(files))
        return (struct obstacle){.words = FILES_STOPPING_WORDS};
    if (files->fences.count > 0 && !dfs_list_empty(&files->lost_names.list))
        return (struct obstacle){"the lock on this file was lost; restart the program that has it open",
                                 dfs_files_node_primary(&files->nodes, files->fences.at[0].entry)};
    return find_dirty(files, why_lost);
}

/* Programs keep running during the bulk of the upload, and throughout an outage. */
static struct obstacle obstacle_to_preparation(const struct dfs_files *files)
{
    if (files->session.id != 0 && files->session.alive_at < files->suspension->attempt_at)
        return (struct obstacle){.words = SERVERS_WORDS};
    if (files->nodes.undecoded != NULL)
        return (struct obstacle){.words = "the previous replacement is still being completed"};
    dfs_list_each(at, &files->requests)
    {
        const struct files_request *request = dfs_container_of(at, struct files_request, link);
        const bool is_call = request->id != 0 || request->is_interrupted;

        if (is_call && request->asked_at < files->suspension->attempt_at && !dfs_files_is_lock_wait(request))
            return (struct obstacle){CALL_WORDS, request->node};
    }
    return find_dirty(files, why_unstored);
}

/* Programs have to run for these to go away, or they last too long for a pause. */
static struct obstacle obstacle_to_pause(const struct dfs_files *files)
{
    const struct files_suspension *suspension = files->suspension;

    if (suspension->prepared_at == 0)
        return obstacle_to_preparation(files);
    if (!dfs_list_empty(&files->predecessor.waiting))
        return (struct obstacle){.words = "the session of the previous mount has not ended yet"};
    if (!dfs_list_empty(&files->lost_names.list) && files->clock.now < files->lost_names.until)
        return (struct obstacle){.words = "lock files were lost a moment ago"};
    if (suspension->stalls_since != 0 && files->clock.now >= suspension->stalls_since + STALL_NS)
        return (struct obstacle){.words = "the kernel has not finished dropping cached pages"};
    return find_dirty(files, why_writer_is_needed);
}

/* Read-ahead, RENEW and LOCK may be abandoned, as they are when a connection breaks. */
static struct obstacle obstacle_to_saving(const struct dfs_files *files)
{
    const bool opens_session = files->session.id == 0 && dfs_files_call_runs(&files->session.call);
    const bool has_untracked_commands = dfs_client_running(files->adapter.client) > files->adapter.calls.count;

    dfs_list_each(at, &files->requests)
    {
        const struct files_request *request = dfs_container_of(at, struct files_request, link);

        if (!dfs_files_is_lock_wait(request) || request->handle->is_released)
            return (struct obstacle){CALL_WORDS, request->node};
    }
    if (files->invalidations.begun != files->invalidations.ended)
        return (struct obstacle){.words = "the kernel has not finished dropping cached pages"};
    if (files->stages.ios.count > 0)
        return (struct obstacle){.words = "the disk of the cache directory has not responded"};
    if (opens_session || files->session.is_lost || has_untracked_commands)
        return (struct obstacle){.words = SERVERS_WORDS};
    return find_dirty(files, why_busy);
}

/* The course of a suspension --------------------------------------------------------------------------------------- */

static void store_changes(struct dfs_files *files)
{
    dfs_list_each(at, &files->dirty_files)
    {
        struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);

        if (dirty->phase != FILES_DIRTY_UPLOADING && dfs_files_policy_must_store(dirty))
            dfs_files_dirty_due(dirty);
        if (dfs_files_is_pausing(files) && dirty->phase == FILES_DIRTY_IDLE && dfs_files_policy_is_refused(dirty))
            dfs_files_cargo_collect(dirty);
    }
    if (files->queue.count > 0)
        files->queue.is_urgent = files->queue.is_due = true;
}

/* Any step advances the suspension. */
static void on_timer(struct client_timer *timer)
{
    (void)timer;
}

static void begin_attempt(struct dfs_files *files, dfs_duration_ns pause_max_ns)
{
    struct files_suspension *suspension = files->suspension;

    suspension->attempt_at = files->clock.now;
    suspension->prepared_at = suspension->paused_at = 0;
    suspension->pause_max_ns = pause_max_ns;
    suspension->store_to = files->change_last;
}

void dfs_files_on_suspend(struct dfs_files *files, uint64_t id)
{
    if (!dfs_files_has_kernel(files) || files->suspension != NULL) {
        dfs_files_answer_status(files, id, DFS_REFUSED,
                                files->suspension != NULL ? "another replacement is in progress"
                                                          : "only a mount can be replaced");
        return;
    }
    files->suspension = dfs_alloc_zero(sizeof *files->suspension);
    files->suspension->id = id;
    files->suspension->begun_at = files->clock.now;
    dfs_client_timer_init(&files->suspension->timer, &files->clock, on_timer);
    dfs_files_leaves_schedule(files, 0);
    if (permanent_obstacle(files).words == NULL)
        begin_attempt(files, FIRST_PAUSE_MAX_NS);
}

void dfs_files_suspension_end(struct dfs_files *files)
{
    struct files_suspension *suspension = files->suspension;

    if (suspension == NULL)
        return;
    files->suspension = NULL;
    dfs_client_timer_stop(&suspension->timer);
    dfs_files_cargoes_drop(files);
    if (suspension->refusal[0] != '\0')
        dfs_files_answer_status(files, suspension->id, DFS_REFUSED, suspension->refusal);
    else
        dfs_files_answer_status(files, suspension->id, DFS_OK, NULL);
    dfs_free(suspension);
}

static void watch_invalidations(struct dfs_files *files)
{
    struct files_suspension *suspension = files->suspension;

    if (files->invalidations.begun == files->invalidations.ended)
        suspension->stalls_since = 0;
    else if (suspension->stalls_since == 0 || suspension->invalidated != files->invalidations.ended)
        suspension->stalls_since = files->clock.now;
    suspension->invalidated = files->invalidations.ended;
}

void dfs_files_suspension_advance(struct dfs_files *files)
{
    struct files_suspension *suspension = files->suspension;
    const struct obstacle obstacle = permanent_obstacle(files);

    if (obstacle.words != NULL)
        dfs_files_suspension_refuse(files, obstacle.node, obstacle.words);
    if (suspension->refusal[0] != '\0')
        return;
    if (suspension->phase == DFS_FILES_PAUSING &&
        files->clock.now - suspension->paused_at >= suspension->pause_max_ns) {
        DFS_MARK(&files->adapter.env, REPLACEMENT_RETRIED);
        begin_attempt(files, 2 * suspension->pause_max_ns);
    }
    if (suspension->prepared_at == 0 && obstacle_to_preparation(files).words == NULL)
        suspension->prepared_at = files->clock.now;
    if (suspension->prepared_at == 0 && files->session.sent_at < suspension->attempt_at)
        dfs_files_session_renew_now(files);
    watch_invalidations(files);
    suspension->phase = obstacle_to_pause(files).words != NULL ? DFS_FILES_SERVING : DFS_FILES_PAUSING;
    if (suspension->phase == DFS_FILES_SERVING) {
        suspension->paused_at = 0;
    } else {
        if (suspension->paused_at == 0)
            suspension->paused_at = files->clock.now;
        suspension->store_to = files->change_last;
        dfs_files_compaction_stop(files);
        dfs_files_write_leases_advance(files);
    }
    store_changes(files);
}

static void time_out(struct dfs_files *files)
{
    const struct obstacle obstacle = dfs_files_is_pausing(files) ? obstacle_to_saving(files) : obstacle_to_pause(files);
    char words[DFS_WORDS_BYTES_MAX];

    (void)snprintf(words, sizeof words, "timed out after %u s: %s", (unsigned)(DFS_FILES_SUSPEND_NS / DFS_SECONDS),
                   obstacle.words != NULL ? obstacle.words : "the mount was never idle");
    DFS_MARK(&files->adapter.env, REPLACEMENT_TIMED_OUT);
    dfs_files_suspension_refuse(files, obstacle.node, words);
}

void dfs_files_suspension_conclude(struct dfs_files *files)
{
    struct files_suspension *suspension = files->suspension;

    if (files->clock.now - suspension->begun_at >= DFS_FILES_SUSPEND_NS)
        time_out(files);
    if (suspension->refusal[0] != '\0') {
        DFS_MARK(&files->adapter.env, REPLACEMENT_REFUSED);
        dfs_files_suspension_end(files);
        return;
    }
    if (suspension->phase == DFS_FILES_PAUSING && obstacle_to_saving(files).words == NULL) {
        DFS_MARK(&files->adapter.env, REPLACEMENT_SUSPENDED);
        suspension->phase = DFS_FILES_SUSPENDED;
    }
    dfs_client_timer_set_after(&suspension->timer, STALL_NS);
}

void dfs_files_take_over(struct dfs_files *files)
{
    files->is_dormant = false;
    dfs_files_leaves_schedule(files, CATCH_UP_NS);
    /* The server sends recalls to the connection that the session has used last. */
    dfs_files_session_renew_now(files);
    dfs_files_predecessor_ask(files);
    if (files->handles.count > 0)
        dfs_files_session_touch(files);
    dfs_list_each(at, &files->locks_all) dfs_files_locks_due(dfs_container_of(at, struct files_locks, link));
    dfs_list_each(at, &files->dirty_files)
    {
        struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);

        dfs_files_cargo_unload(dirty);
        dfs_files_dirty_due(dirty);
        if (dfs_files_has_changes(dirty->node))
            dfs_files_dirty_schedule_commit(dirty);
    }
}
