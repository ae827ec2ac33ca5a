#include "core/files/commit/outcome.h"

#include "core/base/assert.h"
#include "core/files/cache/session.h"
#include "core/files/commit/compact.h"
#include "core/files/commit/failure.h"
#include "core/files/commit/phase.h"
#include "core/files/commit/policy.h"
#include "core/files/commit/strategy.h"
#include "core/files/commit/success.h"
#include "core/files/dirty/by_path.h"
#include "core/files/dirty/origin.h"
#include "core/files/state/suspension.h"

static bool is_locked(const struct files_node *node)
{
    const struct files_node *at = node;

    while (at->lockers == 0 && dfs_files_node_sibling(at) != node)
        at = dfs_files_node_sibling(at);
    return at->lockers > 0;
}

/* A hard mount repeats an upload that an outage has ended. The server no longer accepts the old commit, but may have
 * applied it, which matters only for appends. */
static bool outlasts(const struct files_upload *upload, const struct dfs_client_result *result)
{
    const bool is_expired = result->status == DFS_LEASE_EXPIRED || result->status == DFS_SESSION_ENDED;

    if (!dfs_files_is_hard(upload->dirty->files) || upload->dirty->stream.sent_to > 0)
        return false;
    if (result->may_be_committed)
        return is_expired && upload->size_bytes <= upload->edits.append_from;
    return is_expired || dfs_client_is_outage(result->status);
}

static bool has_lost_race(const struct files_dirty *dirty, enum dfs_status status)
{
    const bool is_conflict = status == DFS_PRECONDITION_FAILED || (status == DFS_EXISTS && !dirty->node->is_exclusive);

    return is_conflict && dfs_files_by_path_edits_ranges(dirty);
}

void dfs_files_outcome_fail(struct files_upload *upload, const struct dfs_client_result *result)
{
    struct files_dirty *dirty = upload->dirty;
    struct dfs_files *files = dirty->files;
    const bool is_repeated = outlasts(upload, result);
    const bool is_unknown =
        !is_repeated && upload->by_entry && result->may_be_committed && upload->kind != DFS_EDIT_SPILL;
    const bool appends = upload->size_bytes > upload->edits.append_from;
    const bool was_truncated = upload->kind == DFS_EDIT_REPLACE && result->status == DFS_PRECONDITION_FAILED &&
                               dfs_files_dirty_is_announced(dirty); /* and not again since this upload began */
    const bool is_again = !is_unknown && (is_repeated || dfs_files_strategy(files)->failed(upload, result->status));
    const bool is_final = !is_again && dfs_files_names_entries(files) &&
                          (result->status == DFS_PRECONDITION_FAILED || result->status == DFS_NOT_FOUND);

    dfs_files_phase_abort_upload(dirty);
    if (was_truncated)
        dfs_files_origin_forget_truncation(dirty);
    dfs_files_phase_enter(dirty, FILES_DIRTY_IDLE, is_again ? "retry" : "failed");
    if (is_unknown) {
        dirty->node->cache = 0;
        /* Only the end of the session keeps the commit from landing after the lock has passed to another host. */
        if (is_locked(dirty->node))
            dfs_files_session_abandon(files, files->session.id);
    }
    /* A retry might append them twice. libdfs leaves that decision to the program. */
    if (is_unknown && appends && dfs_files_runs_always(files))
        dfs_files_discard(dirty, result->status, result->words);
    else if (is_final)
        dfs_files_discard(
            dirty, DFS_IO,
            result->status == DFS_NOT_FOUND
                ? "cannot save the changes: the file, or data that was uploaded for it, was permanently deleted while "
                  "this mount was disconnected from the metadata server"
                : "cannot save the changes: another host has also changed the file, and these changes cannot be merged "
                  "with that; lock the file before writing, or use the posix mode");
    else if (!is_again && has_lost_race(dirty, result->status))
        dfs_files_fail(dirty, DFS_PRECONDITION_FAILED,
                       "cannot save the changes: another program has also written the file, and these changes have "
                       "outgrown the cache, so they cannot be merged; sync more often, or truncate the file first");
    else if (!is_again)
        dfs_files_fail(dirty, result->status, result->words);
}

void dfs_files_outcome_note_refusal(struct files_dirty *dirty, enum dfs_status status)
{
    if (dfs_files_is_refusal(status)) {
        dirty->refusal = status;
    } else {
        dirty->refuses_until = 0;
        if (!dirty->has_refused_write) /* otherwise the close must still name the cause */
            dirty->refusal = DFS_OK;
    }
    if (status == DFS_QUOTA_EXCEEDED) {
        dirty->files->has_quotas = true;
        dirty->files->quota_refused_at = dirty->files->clock.now;
    }
}

void dfs_files_outcome_take(struct files_upload *upload, const struct dfs_client_result *result)
{
    struct files_dirty *dirty = upload->dirty;

    DFS_ASSERT(dirty->phase == FILES_DIRTY_UPLOADING);
    dfs_files_session_check(dirty->files, upload->session, result->status);
    if (dfs_files_is_refusal(result->status))
        dirty->refused_change = dirty->change;
    if (upload->is_optional && (dfs_files_is_refusal(result->status) || dfs_client_is_outage(result->status))) {
        dfs_files_phase_abort_upload(dirty);
        if (!dfs_files_policy_is_refused(dirty))
            dfs_files_suspension_refuse(dirty->files, dirty->node, result->words);
        dfs_files_phase_enter(dirty, FILES_DIRTY_IDLE, "failed");
        return;
    }
    dfs_files_outcome_note_refusal(dirty, result->status);
    /* Only a successful commit is told that a compaction is due, but this one may need the space that it frees. */
    if (result->status == DFS_QUOTA_EXCEEDED && upload->by_entry && dirty->node->state.is_sliced != 0) {
        dfs_files_compact(dirty->files, dirty->node);
        dfs_files_compaction_charge(dirty->files, dirty->node, upload->bytes);
    }
    if (result->status != DFS_OK) {
        dfs_files_outcome_fail(upload, result);
        return;
    }
    DFS_ASSERT(result->number == DFS_MSG_PUT_DONE);
    if (upload->kind == DFS_EDIT_SPILL)
        dfs_files_take_spill(upload, result->message);
    else
        dfs_files_strategy(dirty->files)->committed(upload, result->message);
}
