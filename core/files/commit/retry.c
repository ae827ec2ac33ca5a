#include "core/files/commit/retry.h"

#include "core/files/commit/failure.h"

/* After one conflict the server gives this host the next turn, so a second one is rare. */
#define CONFLICTS_MAX 2

bool dfs_files_retry_conflict(const struct files_upload *upload)
{
    struct files_dirty *dirty = upload->dirty;

    if (!dfs_files_has_changes(dirty->node)) {
        dfs_files_wake(&dirty->flushes, DFS_OK, NULL); /* what was to be synced is no longer the newest version */
        return true;
    }
    if (dfs_files_dirty_is_parked(dirty) && dirty->stream.sent_to == 0) {
        dirty->spill.state = FILES_SPILL_RETURNING;
        dirty->is_behind = true;
        return true;
    }
    if (upload->reuses_blocks || ++dirty->conflicts >= CONFLICTS_MAX)
        dirty->tail_merge = FILES_TAIL_MERGE_SKIPPED;
    /* Edits that have left the stage can be applied to another version only from a spill. */
    if (dfs_files_dirty_is_spilled(dirty) && dfs_files_dirty_may_rebase(dirty))
        dirty->spill.state = FILES_SPILL_CONFLICTED;
    dirty->is_behind = !dfs_files_dirty_is_spilled(dirty) && dirty->stream.sent_to == 0;
    return dirty->is_behind || dirty->spill.state == FILES_SPILL_CONFLICTED;
}

/* Sending the whole file instead would fill its holes. */
static bool retry_slices(const struct files_upload *upload, enum dfs_status status)
{
    struct files_dirty *dirty = upload->dirty;
    const bool may_be_unsynced = status == DFS_NOT_FOUND && dirty->reuse == FILES_REUSE_ALL;

    if (may_be_unsynced)
        dirty->reuse = FILES_REUSE_SYNCED;
    return may_be_unsynced;
}

bool dfs_files_retry(const struct files_upload *upload, enum dfs_status status)
{
    struct files_dirty *dirty = upload->dirty;

    if (status == DFS_PRECONDITION_FAILED)
        return dfs_files_retry_conflict(upload);
    if (status == DFS_SESSION_ENDED)
        return true; /* in the next session, unless the mount is fenced first */
    if (dfs_files_is_refusal(status) && dirty->tail_merge == FILES_TAIL_MERGE_RUNNING) {
        dirty->tail_merge = FILES_TAIL_MERGE_SKIPPED; /* the appended bytes alone may fit */
        return true;
    }
    if (dfs_files_upload_has_slices(upload))
        return retry_slices(upload, status);
    if (!upload->reuses_blocks || (status != DFS_NOT_FOUND && status != DFS_TOO_LARGE))
        return false;
    dirty->reuse = FILES_REUSE_NONE; /* the base is gone or was not synced, or the file has too many blocks */
    return true;
}
