/* The strategy of libdfs. It commits as a mount does while its file has a name, and otherwise by path (by_path.h). */
#include "core/files/commit/patch.h"
#include "core/files/commit/phase.h"
#include "core/files/commit/retry.h"
#include "core/files/commit/strategy.h"
#include "core/files/commit/success.h"
#include "core/files/dirty/by_path.h"

static enum dfs_edit plan_library(struct files_dirty *dirty, struct files_plan *ret_plan)
{
    /* Only a commit by entry can leave it to the server where the end of the file is. */
    if (!dfs_files_by_entry(dirty))
        return dfs_files_patch_plan_edits(dirty, ret_plan);
    return dfs_files_by_patches.plan(dirty, ret_plan);
}

/* The commit has gone to a file without a name, where no program would find it. It is repeated by path. */
static void missed_name(struct files_upload *upload, const struct dfs_m_put_done *done)
{
    struct files_dirty *dirty = upload->dirty;

    dfs_files_by_path_fall_back(dirty, upload->kind);
    if (dirty->stream.sent_to > 0) { /* only that version has the bytes of the stream */
        dfs_files_take_spill(upload, done);
        return;
    }
    dfs_files_phase_abort_upload(dirty);
    dfs_files_phase_enter(dirty, FILES_DIRTY_IDLE, "retry");
}

static void on_committed(struct files_upload *upload, const struct dfs_m_put_done *done)
{
    const bool needs_name = upload->by_entry && upload->change > upload->dirty->committed;

    if (needs_name && done->state.is_removed != 0)
        missed_name(upload, done);
    else
        dfs_files_take_commit(upload, done);
}

static bool may_repeat(const struct files_upload *upload, enum dfs_status status)
{
    struct files_dirty *dirty = upload->dirty;
    const bool is_conflict = status == DFS_PRECONDITION_FAILED || (status == DFS_EXISTS && !dirty->node->is_exclusive);
    const bool has_guessed_blocks = upload->reuses_blocks && !upload->by_entry && !dfs_files_upload_has_slices(upload);

    if (is_conflict && dfs_files_has_changes(dirty->node) && !dfs_files_by_path_may_race(dirty, status))
        return false;
    if (is_conflict)
        return dfs_files_retry_conflict(upload);
    if (has_guessed_blocks && dfs_files_by_path_may_retry(dirty->files, status))
        return true;
    if (status == DFS_SESSION_ENDED)
        (void)dfs_files_by_path_takes_over(dirty, status);
    return dfs_files_retry(upload, status);
}

static bool on_failed(const struct files_upload *upload, enum dfs_status status)
{
    struct files_dirty *dirty = upload->dirty;
    const bool is_again =
        may_repeat(upload, status) || (upload->by_entry && dfs_files_by_path_takes_over(dirty, status));

    /* The file itself may be what is gone. Then there is no point in fetching its old bytes for the retry. */
    dirty->is_behind |= is_again && upload->by_entry && status == DFS_NOT_FOUND;
    return is_again;
}

const struct files_strategy dfs_files_by_library = {plan_library, on_committed, on_failed};
