#include "core/files/dirty/pages.h"

#include "core/files/dirty/dirty.h"

static bool has_kernel(const struct dfs_files *files)
{
    return files->config.has_kernel && !files->is_stopping;
}

/* One at a time for each node, because the kernel may wait for the node's I/O meanwhile. */
static void invalidate(struct dfs_files *files, struct files_node *node)
{
    struct dfs_files_result notice = {.attributes = {.node = node->number}};

    if (node->invalidating != 0 || node->pages == node->content || !has_kernel(files))
        return;
    if (node->has_grown && !files->config.has_writeback_cache)
        notice.attributes.size_bytes = dfs_files_visible_size(node);
    notice.awaits_writes = node->wants_writes;
    node->has_grown = node->wants_writes = false;
    dfs_files_node_use(node)->invalidating = node->content;
    dfs_files_answer(files, DFS_FILES_INVALIDATE, &notice);
}

void dfs_files_pages_stale(struct dfs_files *files, struct files_node *node)
{
    node->content++;
    if (node->handles > 0)
        invalidate(files, node);
}

static bool are_valid(struct files_request *request, struct files_node *node)
{
    if (node->pages == node->content || !has_kernel(request->files))
        return true;
    request->change = node->content;
    dfs_list_push(&node->awaiting_pages, &request->waits);
    invalidate(request->files, node);
    return false;
}

bool dfs_files_pages_are_valid(struct files_request *request)
{
    return are_valid(request, request->node);
}

bool dfs_files_pages_are_written(struct files_request *request)
{
    request->node->content++;
    request->node->wants_writes = true;
    return are_valid(request, request->node);
}

/* The kernel holds a page during a write, and blocks writeback during a truncation. */
static bool may_block_invalidation(const struct dfs_files *files, const struct files_node *node)
{
    for (const struct dfs_list *at = files->requests.next; at != &files->requests; at = at->next) {
        const struct files_request *request = dfs_container_of_const(at, struct files_request, link);

        if (request->node == node && (request->code == DFS_FILES_WRITE || request->code == DFS_FILES_SET_ATTRIBUTES))
            return true;
    }
    return false;
}

bool dfs_files_sibling_pages_are_valid(struct files_request *request)
{
    const struct files_node *node = request->node;

    for (struct files_node *other = dfs_files_node_sibling(node); other != node;
         other = dfs_files_node_sibling(other)) {
        /* Two such requests could wait for each other. */
        const bool may_deadlock = (request->code == DFS_FILES_WRITE || request->code == DFS_FILES_SET_ATTRIBUTES) &&
                                  may_block_invalidation(request->files, other);

        if (other->readers > 0 && !other->is_frozen && !may_deadlock && !are_valid(request, other))
            return false;
    }
    return true;
}

void dfs_files_pages_note_read(const struct files_handle *handle)
{
    struct files_node *node = handle->node;

    if (handle->content > node->pages && node->invalidating == 0)
        node->pages = handle->content;
}

static void invalidated(struct dfs_files *files, struct files_node *node)
{
    struct dfs_list ready;

    node->pages = node->invalidating;
    node->invalidating = 0;
    dfs_list_init(&ready);
    dfs_list_each(at, &node->awaiting_pages)
    {
        if (dfs_container_of(at, struct files_request, waits)->change <= node->pages || !has_kernel(files)) {
            dfs_list_remove(at);
            dfs_list_push(&ready, at);
        }
    }
    if (node->handles > 0 || !dfs_list_empty(&node->awaiting_pages))
        invalidate(files, node);
    dfs_files_wake(&ready, DFS_OK, NULL);
    dfs_files_node_leave(&files->nodes, node);
}

void dfs_files_on_invalidated(struct dfs_files *files, const struct dfs_files_node *wanted)
{
    struct files_node *node = dfs_files_node_find(&files->nodes, wanted->node);

    if (node != NULL && node->invalidating != 0)
        invalidated(files, node);
}

void dfs_files_pages_abandon(struct dfs_files *files)
{
    for (struct dfs_list *at = files->nodes.all.next; at != &files->nodes.all;) {
        struct files_node *node = dfs_container_of(at, struct files_node, link);

        at = at->next;
        if (node->invalidating != 0) {
            invalidated(files, node);
            at = files->nodes.all.next; /* any node may have been freed */
        }
    }
}
