#include "core/files/commit/failure.h"

#include "core/base/assert.h"
#include "core/env/trace.h"
#include "core/files/cache/refresh.h"
#include "core/files/commit/phase.h"
#include "core/files/commit/policy.h"
#include "core/files/commit/private/truncation.h"
#include "core/files/commit/rebase.h"
#include "core/files/dirty/appends.h"
#include "core/files/dirty/by_path.h"
#include "core/files/dirty/fill.h"
#include "core/files/dirty/pages.h"
#include "core/files/state/suspension.h"

#include <stdio.h>

#define QUOTA_WORDS "the file is incomplete because it exceeded a quota; see dfs quota list"

#define FULL_WORDS \
    "the file is incomplete because the cluster is full; deleted files occupy space until the trash is emptied, see " \
    "dfs df"

bool dfs_files_is_refusal(enum dfs_status status)
{
    return status == DFS_NO_SPACE || status == DFS_QUOTA_EXCEEDED;
}

const char *dfs_files_refusal_words(enum dfs_status refusal)
{
    DFS_ASSERT(dfs_files_is_refusal(refusal));
    return refusal == DFS_NO_SPACE ? FULL_WORDS : QUOTA_WORDS;
}

void dfs_files_fail(struct files_dirty *dirty, enum dfs_status status, const char *words)
{
    const bool is_refused = dirty->refusal != DFS_OK && status == dirty->refusal;

    if (!is_refused || !dfs_files_policy_is_refused(dirty))
        dfs_files_suspension_refuse(dirty->files, dirty->node, words != NULL ? words : dfs_status_words(status));
    dirty->failed = dirty->change;
    dirty->is_commit_due = false;
    dfs_files_by_path_end(dirty);
    /* The next write reports it. A log is also closed by its writer's child processes, which ignore the result. */
    if (is_refused && (dfs_list_empty(&dirty->flushes) ||
                       (dfs_files_policy_is_timed(dirty) && !dfs_files_policy_wants_sync(dirty)))) {
        dirty->refuses_until = DFS_NEVER;
        dfs_files_dirty_schedule_commit(dirty);
    }
    if (dfs_list_empty(&dirty->flushes) && words != NULL)
        dfs_trace_note(&dirty->files->env, status, words); /* no program would hear of it */
    dfs_files_wake(&dirty->flushes, status, words);
    if (is_refused) /* that write may be waiting for room already */
        dfs_files_wake(&dirty->files->blocked, DFS_OK, NULL);
}

void dfs_files_discard(struct files_dirty *dirty, enum dfs_status status, const char *words)
{
    struct dfs_files *files = dirty->files;
    struct files_node *node = dirty->node;

    if (!dfs_files_has_changes(node))
        return;
    if (dirty->mapped_change > dirty->committed || dfs_files_is_ending(files))
        dfs_files_note_loss(files, node);
    dfs_list_each(at, &files->handles_all)
    {
        struct files_handle *handle = dfs_container_of(at, struct files_handle, link);

        if (handle->target == node && handle->change > dirty->committed) {
            handle->error = status;
            handle->has_unreported_loss = true;
        }
    }
    dfs_files_phase_abort_upload(dirty);
    dfs_files_rebase_drop(dirty);
    dfs_files_truncation_end(dirty, false);
    dfs_files_fills_drop(dirty);
    dfs_files_layout_drop(&dirty->layout);
    node->has_grown |= node->size_bytes > dirty->size_bytes;
    dfs_files_dirty_reset(dirty);
    if (dirty->phase != FILES_DIRTY_IDLE)
        dfs_files_phase_enter(dirty, FILES_DIRTY_IDLE, "aborted");
    dfs_files_observe_discard(files, node);
    dfs_files_pages_stale(files, node);
    dfs_files_dirty_due(dirty);
    dfs_files_wake(&dirty->flushes, status, words);
    dfs_files_wake(&dirty->waiting, DFS_OK, NULL);
}

void dfs_files_give_up(struct files_dirty *dirty)
{
    struct dfs_files *files = dirty->files;
    struct files_node *node = dirty->node;
    char path[DFS_PATH_BYTES_MAX + 1];
    char words[DFS_PATH_BYTES_MAX + 64];

    (void)snprintf(words, sizeof words, "%s: " FILES_LOST_WORDS, dfs_files_path_said(&files->nodes, node, path));
    dfs_trace_note(&files->env, DFS_IO, words);
    dfs_files_discard(dirty, dirty->refusal != DFS_OK ? dirty->refusal : DFS_IO, words);
}

void dfs_files_retract(struct files_handle *handle)
{
    struct files_dirty *dirty = handle->target != NULL ? handle->target->dirty : NULL;

    /* An upload that is under way may have been applied. */
    if (dirty == NULL || handle->change <= dirty->committed || dirty->phase == FILES_DIRTY_UPLOADING)
        return;
    handle->change = 0;
    if (dfs_files_policy_only_appends(dirty) && dirty->upload == NULL && dirty->lost == DFS_OK) {
        dfs_files_appends_retract(dirty, handle->number);
        dirty->node->seen_at = 0;
        dfs_files_pages_stale(dirty->files, dirty->node);
        dfs_files_dirty_due(dirty);
        if (dirty->size_bytes > dirty->edits.append_from)
            return;
    }
    dfs_files_give_up(dirty);
}
