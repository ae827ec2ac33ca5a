#include "core/files/calls/current.h"

#include "core/env/marks.h"
#include "core/files/cache/refresh.h"
#include "core/files/commit/writeback.h"

/* The writeback cache ignores new sizes, and a truncation has dropped the old content anyway. */
static bool has_old_content(const struct dfs_files *files, const struct files_node *node)
{
    return node->is_frozen && !files->config.has_writeback_cache &&
           (node->dirty == NULL || !dfs_files_dirty_overrides(node->dirty));
}

static void commit(struct files_request *request, const struct files_node *node)
{
    dfs_files_commit(node->dirty, request, node->dirty->change, false);
}

/* Twins share only what is committed. */
static void thaw(struct files_request *request)
{
    const struct files_node *primary = dfs_files_node_primary(&request->files->nodes, request->node->entry);

    if (dfs_files_has_changes(request->node)) {
        commit(request, request->node);
    } else if (primary != NULL && dfs_files_has_changes(primary) && !request->has_flushed) {
        request->has_flushed = true;
        commit(request, primary);
    } else {
        dfs_files_refresh(request, FILES_REFRESH_THAW);
    }
}

struct files_node *dfs_files_current_for_change(struct files_request *request)
{
    struct files_node *node = request->node;
    struct files_node *primary = dfs_files_node_primary(&request->files->nodes, node->entry);

    if (!has_old_content(request->files, node))
        return node;
    DFS_MARK(&request->files->adapter.env, MOUNT_CHANGE_OF_OLD_CONTENT);
    /* Twins commit each write, which is not worth it for a writer that cannot read. */
    if (node->viewers == 0 && (node->readers > 0 || primary == NULL || primary->handles == 0))
        thaw(request);
    else if (dfs_files_has_changes(node))
        commit(request, node);
    else if (primary != NULL && (primary == request->other || primary->dirty != NULL)) /* its version is pinned */
        return primary;
    else
        dfs_files_refresh(request, FILES_REFRESH_PRIMARY);
    return NULL;
}

bool dfs_files_current_for_open(struct files_request *request)
{
    if (!has_old_content(request->files, request->node))
        return true;
    thaw(request);
    return false;
}

void dfs_files_current_for_nobody(const struct dfs_files *files, struct files_node *node)
{
    if (!has_old_content(files, node))
        return;
    node->is_frozen = false;
    node->newest_seen = node->version + 1;
}
