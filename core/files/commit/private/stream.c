#include "core/files/commit/private/stream.h"

#include "core/base/minmax.h"
#include "core/env/trace.h"
#include "core/files/cache/session.h"
#include "core/files/commit/failure.h"
#include "core/files/commit/outcome.h"
#include "core/files/commit/phase.h"
#include "core/files/commit/policy.h"
#include "core/files/dirty/backpressure.h"
#include "core/files/dirty/by_path.h"
#include "core/files/state/mode.h"

/* Whether the file is written from its beginning, and there is enough to begin with. */
static bool wants_stream(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;
    const struct files_extent *first = dfs_files_extents_find(&dirty->extents, 0);

    if (dfs_files_runs_always(files) &&
        (dfs_files_policy_only_appends(dirty) || dirty->node->is_scratch || dirty->node->unready > 0))
        return false;
    if (!dfs_files_mode_uploads_privately(files) || (dfs_files_by_entry(dirty) && !dfs_files_session_is_usable(files)))
        return false;
    if (dirty->node->merges) /* a conflict needs the bytes again */
        return false;
    if (dirty->failed == dirty->change) /* after a failed close, nothing would end the stream */
        return false;
    return dirty->base_bytes == 0 && dirty->node->writers > 0 && dfs_files_has_changes(dirty->node) &&
           dirty->lost == DFS_OK && first != NULL && !dfs_files_extent_is_zeros(first) && first->from == 0 &&
           first->to == dirty->size_bytes && first->to >= files->config.bounds.stream &&
           first->to >= dirty->stream.least_bytes;
}

/* Whether the stream may end in a spill although the stage still has its bytes. A spill cannot be sent again, so it
 * must be synced already, and must survive a conflict. */
static bool may_keep_stream(const struct files_dirty *dirty)
{
    return dfs_files_upload_syncs(dirty->upload) && dfs_files_dirty_may_rebase(dirty);
}

static void stream_close(struct files_dirty *dirty)
{
    const bool appends =
        !dfs_files_runs_always(dirty->files) && dfs_files_policy_only_appends(dirty); /* a mount streams none */

    const enum dfs_edit kind = appends ? DFS_EDIT_APPEND : dfs_files_policy_upload_kind(dirty);
    /* What has left the stage survives a conflict only in a spill. */
    const bool spills = dirty->stream.sent_to > 0 && dfs_files_dirty_may_rebase(dirty) &&
                        (kind == DFS_EDIT_CHANGE || dfs_files_dirty_is_announced(dirty));
    /* Other hosts may be writing their own parts of a file that existed before. A conflict would waste the stream. */
    const bool is_shared = kind == DFS_EDIT_CHANGE && dirty->node->state.is_reserved == 0 && may_keep_stream(dirty);

    dfs_files_upload_close(dirty->upload, spills || is_shared ? DFS_EDIT_SPILL : kind);
    dfs_files_phase_enter(dirty, FILES_DIRTY_UPLOADING, "command");
}

static void stream_abort(struct files_dirty *dirty)
{
    dfs_files_phase_abort_upload(dirty);
    dfs_files_phase_enter(dirty, FILES_DIRTY_IDLE, "aborted");
}

static void on_ended(struct files_upload *upload, const struct dfs_client_result *result)
{
    struct files_dirty *dirty = upload->dirty;

    if (dirty->phase != FILES_DIRTY_STREAMING) {
        dfs_files_outcome_take(upload, result);
        return;
    }
    /* Nobody waits for it, and the close tries once more. */
    dfs_files_session_check(dirty->files, upload->session, result->status);
    dfs_files_outcome_note_refusal(dirty, result->status);
    dfs_files_phase_abort_upload(dirty);
    dfs_files_phase_enter(dirty, FILES_DIRTY_IDLE, "failed");
    if (dfs_files_is_refusal(result->status))
        dfs_files_fail(dirty, result->status, result->words);
    else if (result->words != NULL) /* a failing close would blame the cache */
        dfs_trace_note(&dirty->files->env, result->status, result->words);
}

bool dfs_files_stream_begin(struct files_dirty *dirty)
{
    if (dfs_files_policy_wants_commit(dirty) || dfs_files_policy_spills_for_handover(dirty) || !wants_stream(dirty) ||
        dfs_files_upload_start(dirty, NULL, DFS_EDIT_NONE, dirty->stream.is_long, on_ended) != DFS_OK)
        return false;
    dfs_files_phase_enter(dirty, FILES_DIRTY_STREAMING, "command");
    return true;
}

void dfs_files_stream_advance(struct files_dirty *dirty)
{
    const bool is_short = dfs_files_stage_is_short(dirty->files);
    const bool is_unwanted = dirty->node->is_scratch && !dfs_files_policy_is_reachable(dirty);
    const bool syncs = dfs_files_upload_syncs(dirty->upload);

    if (dirty->lost != DFS_OK || is_unwanted || (dirty->has_refused_write && dfs_files_policy_wants_commit(dirty)) ||
        (!syncs && (dfs_files_policy_wants_sync(dirty) || dfs_files_policy_spills_for_handover(dirty)))) {
        stream_abort(dirty);
    } else if (dfs_files_policy_wants_commit(dirty) || dirty->stream.wants_sent) {
        stream_close(dirty);
    } else if (dfs_files_policy_spills_for_handover(dirty)) {
        dirty->upload->is_optional = dirty->stream.sent_to == 0;
        stream_close(dirty);
    } else if (is_short && !syncs) {
        /* What is dropped from the stage cannot be sent again for an fsync, so it must be synced from the start. */
        stream_abort(dirty);
        dirty->stream.least_bytes = 0;
        dirty->stream.is_long = true;
    } else {
        if (is_short)
            (void)dfs_files_upload_give(dirty->upload);
        dfs_files_upload_grew(dirty->upload);
    }
}

void dfs_files_stream_before_change(struct files_dirty *dirty, uint64_t from, uint64_t to)
{
    if (dirty->phase != FILES_DIRTY_STREAMING || from >= dirty->upload->pulled_to)
        return;
    const bool is_small = dfs_min(to, dirty->upload->pulled_to) - from <= dirty->upload->pulled_to / 2;

    if ((dirty->stream.sent_to > 0 && dfs_files_runs_always(dirty->files)) || (is_small && may_keep_stream(dirty)))
        stream_close(dirty);
    else
        stream_abort(dirty);
}

void dfs_files_stream_before_hole(struct files_dirty *dirty, uint64_t to)
{
    const struct dfs_files *files = dirty->files;
    /* The writeback cache reorders writes, so its small holes are filled soon. */
    const uint64_t ignored = files->config.has_writeback_cache ? files->config.bounds.stream : DFS_CHUNK_BYTES;

    if (dirty->phase != FILES_DIRTY_STREAMING || to <= dirty->size_bytes + ignored)
        return;
    if (dirty->stream.sent_to == 0 && !may_keep_stream(dirty))
        stream_abort(dirty);
    else if (dfs_files_runs_always(files))
        stream_close(dirty);
}
