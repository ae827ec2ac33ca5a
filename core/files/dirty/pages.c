#include "core/files/dirty/pages.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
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
    if (node->tail.until == node->content && node->tail.since <= node->pages)
        notice.stale_from = node->tail.from;
    node->tail.until = 0;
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

void dfs_files_pages_stale_from(struct dfs_files *files, struct files_node *node, uint64_t from)
{
    if (node->tail.until != node->content) {
        node->tail.since = node->content;
        node->tail.from = from;
    }
    node->tail.from = dfs_min(node->tail.from, from);
    node->tail.until = ++node->content;
    if (node->readers > 0)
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

bool dfs_files_pages_may_be_modified(const struct dfs_files *files, const struct files_node *node)
{
    return (node->may_be_mapped && node->handles > 0) || (files->config.has_writeback_cache && node->writers > 0);
}

bool dfs_files_pages_are_written(struct files_request *request)
{
    request->node->content++;
    request->node->wants_writes = true;
    return are_valid(request, request->node);
}

static void discarded(struct files_request *request, enum dfs_status status, const char *words)
{
    struct dfs_files *files = request->files;

    DFS_ASSERT(request->node->discards > 0 && files->discards > 0);
    request->node->discards--;
    dfs_files_end_status(request, status, words);
    if (--files->discards == 0)
        dfs_files_wake(&files->awaiting_discards, DFS_OK, NULL);
}

void dfs_files_pages_discard(struct dfs_files *files, struct files_node *node, const struct files_fences *fences)
{
    const bool is_queued = node->discards > 0 && node->wants_writes; /* its invalidation has yet to begin */

    if (!has_kernel(files) || is_queued || node->openers.count == 0 || !dfs_files_pages_may_be_modified(files, node) ||
        !dfs_files_fences_stop(fences, &node->openers, node->entry))
        return;
    struct files_request *request = dfs_files_request_new(files, 0, DFS_FILES_FLUSH, sizeof *request);

    request->node = dfs_files_node_use(node);
    request->go = discarded;
    node->discards++;
    files->discards++;
    const bool is_done = dfs_files_pages_are_written(request);

    DFS_ASSERT(!is_done);
}

void dfs_files_pages_discard_all(struct dfs_files *files, const struct files_fences *fences)
{
    dfs_list_each(at, &files->handles_all)
        dfs_files_pages_discard(files, dfs_container_of(at, struct files_handle, link)->node, fences);
}

bool dfs_files_pages_await_discards(struct files_request *request)
{
    if (request->files->discards > 0)
        dfs_list_push(&request->files->awaiting_discards, &request->waits);
    return request->files->discards == 0;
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
