#include "core/files/commit/writeback.h"

#include "core/base/assert.h"
#include "core/files/cache/refresh.h"
#include "core/files/cache/session.h"
#include "core/files/commit/failure.h"
#include "core/files/commit/outcome.h"
#include "core/files/commit/phase.h"
#include "core/files/commit/policy.h"
#include "core/files/commit/private/stream.h"
#include "core/files/commit/private/truncation.h"
#include "core/files/commit/private/unpark.h"
#include "core/files/commit/rebase.h"
#include "core/files/commit/strategy.h"
#include "core/files/commit/success.h"
#include "core/files/dirty/backpressure.h"
#include "core/files/dirty/by_path.h"
#include "core/files/dirty/fill.h"
#include "core/files/dirty/invariants.h"
#include "core/files/state/suspension.h"

#include <stdio.h>

/* A timed commit waits this long for an append that is certainly complete. */
#define GATHER_NS (500 * DFS_MILLISECONDS)

/* What a commit waits for while it is PREPARING. */
struct files_preparation {
    struct files_request base;
    struct files_dirty *dirty;
};

/* PREPARING -------------------------------------------------------------------------------------------------------- */

static void prepared(struct files_request *request, enum dfs_status status, const char *words)
{
    struct files_dirty *dirty = dfs_container_of(request, struct files_preparation, base)->dirty;

    dirty->preparing = NULL;
    if (status != DFS_OK && !dfs_files_by_path_takes_over(dirty, status)) {
        dirty->fill_status = status;
        (void)snprintf(dirty->fill_words, sizeof dirty->fill_words, "%s",
                       words != NULL ? words : dfs_status_words(status));
    }
    dfs_files_dirty_due(dirty);
    dfs_files_end_status(request, status, words);
}

static struct files_request *preparation_new(struct files_dirty *dirty)
{
    struct files_preparation *preparation =
        dfs_files_request_new(dirty->files, 0, DFS_FILES_FLUSH, sizeof *preparation);

    preparation->dirty = dirty;
    preparation->base.node = dfs_files_node_use(dirty->node);
    preparation->base.go = prepared;
    dirty->preparing = &preparation->base;
    return dirty->preparing;
}

/* false: the first missing part is being fetched. If the stage has no room for all of them, the upload relays them. */
static bool has_bytes(struct files_dirty *dirty, const struct files_plan *plan)
{
    struct files_range first = {0};
    uint64_t missing = 0;

    for (uint32_t i = 0; i < plan->ranges_count; i++) {
        const struct files_range *range = &plan->ranges[i];

        for (uint64_t from = range->from, to; dfs_files_dirty_misses(dirty, from, range->to, &from, &to); from = to) {
            first = missing == 0 ? (struct files_range){from, range->to} : first;
            missing += to - from;
        }
    }
    if (missing == 0 || !dfs_files_stage_can_spare(dirty->files, missing))
        return true;
    dfs_files_fill(dirty, first.from, first.to);
    return false;
}

static void upload_begin(struct files_dirty *dirty)
{
    struct files_plan plan;
    const enum dfs_edit kind = dfs_files_strategy(dirty->files)->plan(dirty, &plan);

    if (kind == DFS_EDIT_NONE)
        return;
    dfs_files_phase_set_tail_merge(dirty, kind == DFS_EDIT_CHANGE && dfs_files_policy_only_appends(dirty) &&
                                              plan.appended > 0);
    if (has_bytes(dirty, &plan)) {
        const bool is_optional = kind == DFS_EDIT_SPILL && !dfs_files_policy_is_heavy(dirty);
        /* What a spill drops from the stage cannot be sent again for an fsync. */
        const enum dfs_status status = dfs_files_upload_start(
            dirty, &plan, kind, dfs_files_policy_wants_sync(dirty) || kind == DFS_EDIT_SPILL, dfs_files_outcome_take);

        if (status == DFS_OK)
            dirty->upload->is_optional = is_optional;
        dfs_files_phase_enter(dirty, status == DFS_OK ? FILES_DIRTY_UPLOADING : FILES_DIRTY_IDLE,
                              status == DFS_OK ? "ready" : "failed");
        if (status != DFS_OK)
            dfs_files_fail(dirty, status,
                           "cannot store the file: its path exceeds 1024 bytes, or a parent directory was removed");
    }
    dfs_files_plan_close(&plan);
}

static bool preparation_has_failed(struct files_dirty *dirty)
{
    const enum dfs_status fetch_status = dirty->fill_status;

    dirty->fill_status = DFS_OK;
    if (fetch_status != DFS_OK && dirty->tail_merge == FILES_TAIL_MERGE_RUNNING) {
        dirty->tail_merge = FILES_TAIL_MERGE_SKIPPED; /* an append does not depend on the old blocks */
        return false;
    }
    if (fetch_status == DFS_OK && dirty->lost == DFS_OK &&
        !(dirty->has_refused_write && dfs_files_policy_wants_commit(dirty)))
        return false;
    dfs_files_phase_enter(dirty, FILES_DIRTY_IDLE, "failed");
    if (fetch_status != DFS_OK) {
        dfs_files_dirty_schedule_commit(dirty); /* as after a failed upload: the servers may come back */
        dfs_files_fail(dirty, fetch_status == DFS_NOT_FOUND ? DFS_IO : fetch_status, dirty->fill_words);
    } else {
        dfs_files_fail(dirty, dirty->lost != DFS_OK ? dirty->lost : dfs_files_lack_of(dirty),
                       dirty->refusal != DFS_OK ? dfs_files_refusal_words(dirty->refusal) : FILES_CACHE_WORDS);
    }
    return true;
}

/* Returns whether the commit waits, because the last append may be only a part of what its program wrote. */
static bool awaits_whole_append(struct files_dirty *dirty)
{
    if (!dirty->may_be_gathered || dirty->has_gathered || !dfs_list_empty(&dirty->flushes) ||
        dfs_files_policy_is_heavy(dirty))
        return false;
    if (dfs_files_is_pausing(dirty->files)) /* the handover has waited already */
        return false;
    if (!dfs_heap_has(&dirty->gather_timer.item))
        dfs_client_timer_set_after(&dirty->gather_timer, GATHER_NS);
    return true;
}

static void skip_late_tail_merge(struct files_dirty *dirty)
{
    if (dirty->tail_merge != FILES_TAIL_MERGE_RUNNING || dfs_heap_has(&dirty->tail_timer.item))
        return;
    dirty->tail_merge = FILES_TAIL_MERGE_SKIPPED;
    dfs_files_fills_drop(dirty);
    dfs_files_wake(&dirty->waiting, DFS_OK, NULL); /* reads fetch what they need again */
}

static void advance_preparing(struct files_dirty *dirty)
{
    struct dfs_files *files = dirty->files;

    skip_late_tail_merge(dirty);
    if (dirty->preparing != NULL || dirty->rebase != NULL || !dfs_list_empty(&dirty->fills) ||
        dfs_files_call_runs(&dirty->layout.call) || dfs_files_call_runs(&dirty->unsynced_call) ||
        preparation_has_failed(dirty))
        return;
    dfs_files_answer_flushes(dirty);
    if (!dfs_files_policy_wants_upload(dirty)) {
        dfs_files_phase_enter(dirty, FILES_DIRTY_IDLE, "aborted");
    } else if (dfs_files_by_entry(dirty) && !dfs_files_session_is_usable(files)) {
        dfs_files_session_await(preparation_new(dirty));
    } else if (dirty->node->unready > 0) {
        files->queue.is_urgent = files->queue.is_due = true; /* the queue makes it due again */
    } else if (dirty->spill.state == FILES_SPILL_CONFLICTED && !dfs_files_edits_replace(&dirty->edits)) {
        dfs_files_rebase_start(dirty);
    } else if (dirty->is_behind || dfs_files_by_path_must_look(dirty)) {
        dirty->is_behind = false;
        dfs_files_refresh(preparation_new(dirty), FILES_REFRESH_CONFLICT);
    } else if (dirty->split_handle == 0 && !awaits_whole_append(dirty)) {
        upload_begin(dirty);
    }
}

/* IDLE ------------------------------------------------------------------------------------------------------------- */

static void end(struct files_dirty *dirty)
{
    struct dfs_files *files = dirty->files;
    struct files_node *node = dirty->node;

    if (dfs_files_has_changes(node) && !node->is_scratch)
        dfs_files_give_up(dirty);
    dfs_files_truncation_end(dirty, false);
    if (node->entry == 0 || (node->state.is_reserved != 0 && node->state.is_removed == 0)) {
        node->state.is_removed = 1;
        dfs_files_node_unname(&files->nodes, node);
        if (node->entry != 0 && files->session.id != 0)
            dfs_files_tell(&files->adapter, DFS_CLIENT_ABANDON,
                           &(struct dfs_m_abandon){files->session.id, ++files->session.sequence, node->entry});
    }
    dfs_files_dirty_free(dirty);
}

static bool is_quiet(const struct files_dirty *dirty)
{
    return dirty->pins == 0 && dfs_list_empty(&dirty->fills) && dfs_list_empty(&dirty->waiting) &&
           dirty->preparing == NULL;
}

static void advance_idle(struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;
    const struct files_node *node = dirty->node;
    /* Most of the stage holds bytes that were overwritten since. */
    const bool is_bloated =
        dirty->stage->end > files->stages.memory_file && dirty->stage->end > 4 * dirty->extents.bytes;

    if (is_quiet(dirty) && (dfs_files_stage_is_short(files) || is_bloated))
        dfs_files_dirty_evict(dirty);
    dfs_files_answer_flushes(dirty);
    if (dfs_files_stream_begin(dirty))
        return;
    if (dfs_files_policy_wants_upload(dirty)) {
        dirty->fill_status = DFS_OK;
        dfs_files_phase_enter(dirty, FILES_DIRTY_PREPARING, "command");
    } else if (is_quiet(dirty) && dfs_files_policy_is_unused(dirty)) {
        end(dirty);
    } else if (!dfs_files_has_changes(node)) {
        dfs_files_stage_rest(dirty->stage);
    }
}

/* The machine ------------------------------------------------------------------------------------------------------ */

void dfs_files_writeback_advance(struct files_dirty *dirty)
{
    dfs_files_dirty_assert_valid(dirty);
    if (!dfs_files_unpark(dirty))
        return;
    /* This precedes the waiting writes, which need that memory. */
    if (dirty->has_stored_much && dirty->phase == FILES_DIRTY_IDLE && is_quiet(dirty)) {
        dirty->has_stored_much = false;
        dfs_files_dirty_evict(dirty);
    }
    if (dirty->upload == NULL && !dfs_list_empty(&dirty->idle)) {
        dfs_files_dirty_due(dirty);
        dfs_files_wake(&dirty->idle, DFS_OK, NULL);
        return;
    }
    if (dirty->must_yield && dirty->phase == FILES_DIRTY_IDLE)
        dfs_files_give_up(dirty);
    dirty->must_yield = false;
    if (dirty->phase != FILES_DIRTY_UPLOADING && !dfs_files_policy_wants_commit(dirty))
        dfs_files_truncation_announce(dirty);
    switch (dirty->phase) {
    case FILES_DIRTY_IDLE:
        advance_idle(dirty);
        return;
    case FILES_DIRTY_PREPARING:
        advance_preparing(dirty);
        return;
    case FILES_DIRTY_STREAMING:
        DFS_ASSERT(dirty->upload != NULL);
        dfs_files_stream_advance(dirty);
        return;
    case FILES_DIRTY_UPLOADING:
        DFS_ASSERT(dirty->upload != NULL);
        if (dirty->lost != DFS_OK) /* the upload may read what was not written */
            dfs_files_outcome_fail(dirty->upload, &(struct dfs_client_result){.status = dirty->lost,
                                                                              .words = FILES_CACHE_WORDS,
                                                                              .may_be_committed = true});
        return;
    case FILES_DIRTY_PHASE_COUNT:
        break;
    }
    dfs_unreachable("unexpected file upload state");
}

/* Bytes that were fetched for the file, and bytes that were sent. */
static uint64_t progress_of(const struct files_request *request)
{
    const struct files_dirty *dirty = request->node->dirty;
    uint64_t done = 0;
    uint64_t total;

    if (dirty == NULL)
        return 0;
    if (dirty->upload != NULL)
        (void)dfs_client_progress(dirty->files->adapter.client, dirty->upload->call.number, &done, &total);
    return done + dirty->extents.bytes;
}

bool dfs_files_writeback_admits(struct files_dirty *dirty, struct files_request *request, enum files_edits_kind kind)
{
    if (dirty->phase != FILES_DIRTY_UPLOADING)
        return true;
    if (!dfs_files_policy_throttles(dirty, kind)) {
        const dfs_time_ns until = dfs_files_policy_paces_until(dirty);

        if (until == 0)
            return true;
        dfs_client_timer_set(&dirty->pace_timer, until);
    }
    request->progress = progress_of;
    dfs_list_push(&dirty->idle, &request->waits);
    return false;
}

void dfs_files_commit(struct files_dirty *dirty, struct files_request *request, uint64_t change, bool is_sync)
{
    request->progress = progress_of;
    request->change = change;
    request->is_sync = is_sync;
    dfs_list_push(&dirty->flushes, &request->waits);
    dfs_files_dirty_due(dirty);
}

void dfs_files_writeback_drop(struct files_dirty *dirty)
{
    dfs_files_phase_abort_upload(dirty);
    dfs_files_rebase_drop(dirty);
    dfs_files_fills_drop(dirty);
    dfs_files_dirty_free(dirty);
}
