#include "core/files/dirty/backpressure.h"

#include "core/files/dirty/upload.h"

void dfs_files_backpressure_wait(struct files_request *request)
{
    struct dfs_files *files = request->files;

    files->blocked_bytes = files->stages.bytes;
    dfs_list_push(&files->blocked, &request->waits);
    dfs_list_each(at, &files->dirty_files) dfs_files_dirty_due(dfs_container_of(at, struct files_dirty, link));
}

/* Takes back what streams have sent. Returns whether there will be more room. */
static bool is_coming(struct dfs_files *files)
{
    bool comes = false;

    dfs_list_each(at, &files->dirty_files)
    {
        struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);

        if (dirty->phase != FILES_DIRTY_STREAMING) {
            comes = comes || dirty->phase != FILES_DIRTY_IDLE || dirty->pins > 0 || !dfs_list_empty(&dirty->fills);
        } else if (dfs_files_upload_give(dirty->upload)) {
            comes = true;
        } else if (dfs_files_runs_always(files) && files->stages.bytes >= files->blocked_bytes &&
                   !dirty->stream.wants_sent) {
            dirty->stream.wants_sent = true; /* it is stuck at a hole, or the stage is smaller than a block */
            dfs_files_dirty_due(dirty);
            comes = true;
        }
    }
    return comes;
}

/* As a last resort, the largest file that was refused for its size loses its changes, so that it cannot fail others. */
static bool reclaim(struct dfs_files *files)
{
    struct files_dirty *largest = NULL;

    dfs_list_each(at, &files->dirty_files)
    {
        struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);

        if (dirty->refusal != DFS_OK && dirty->phase == FILES_DIRTY_IDLE && dfs_files_has_changes(dirty->node) &&
            dirty->extents.bytes > (largest != NULL ? largest->extents.bytes : 0))
            largest = dirty;
    }
    if (largest == NULL || !dfs_files_runs_always(files))
        return false;
    largest->must_yield = true;
    dfs_files_dirty_due(largest);
    return true;
}

void dfs_files_backpressure_advance(struct dfs_files *files)
{
    if (dfs_list_empty(&files->blocked))
        return;
    const bool will_have_room = is_coming(files);

    if (files->stages.bytes < files->blocked_bytes)
        dfs_files_wake(&files->blocked, DFS_OK, NULL);
    else if (!will_have_room && !reclaim(files))
        dfs_files_wake(&files->blocked, DFS_NO_SPACE,
                       dfs_files_runs_always(files)
                           ? "the cache is full and its data cannot be uploaded; "
                             "check the mount's log and run dfs status"
                           : "the cache is full of uncommitted writes; call dfs_sync, then write again");
}
