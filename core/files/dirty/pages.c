#include "core/files/dirty/pages.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/files/dirty/dirty.h"

/* Stale pages are kept this long at most, since programs must see a change within a second. */
#define COMPARE_NS (100 * DFS_MILLISECONDS)

/* As `stale_from`. */
#define NO_PAGE ((uint64_t)INT64_MAX)

/* Lasts until the kernel has dropped the ranges, or for COMPARE_NS. */
struct files_comparison {
    struct files_request base;
    uint64_t content; /* of the node, which the ranges lead to */
    uint64_t from;    /* everything from here on is stale too */
    bool has_grown;
};

static bool has_kernel(const struct dfs_files *files)
{
    return dfs_files_has_kernel(files) && !files->is_stopping;
}

/* One at a time for each node, because the kernel may wait for the node's I/O meanwhile. */
static bool may_notify(const struct dfs_files *files, const struct files_node *node)
{
    return node->invalidating == 0 && node->pages != node->content && has_kernel(files);
}

static void notify(struct dfs_files *files, struct files_node *node, struct dfs_files_result notice)
{
    notice.attributes.node = node->number;
    if (node->has_grown && !files->config.has_writeback_cache)
        notice.attributes.size_bytes = dfs_files_visible_size(node);
    node->tail.until = 0;
    notice.awaits_writes = node->wants_writes;
    node->has_grown = node->wants_writes = false;
    dfs_files_node_use(node)->invalidating = node->content;
    files->invalidations.begun++;
    dfs_files_answer(files, DFS_FILES_INVALIDATE, &notice);
}

static void invalidate(struct dfs_files *files, struct files_node *node)
{
    const bool is_tail = node->tail.until == node->content && node->tail.since <= node->pages;

    if (may_notify(files, node))
        notify(files, node, (struct dfs_files_result){.stale_from = is_tail ? node->tail.from : 0});
}

/* The same, unless a comparison is about to do it. */
static void invalidate_soon(struct dfs_files *files, struct files_node *node)
{
    if (node->comparison == NULL || node->comparison->content != node->content)
        invalidate(files, node);
}

void dfs_files_pages_stale(struct dfs_files *files, struct files_node *node)
{
    node->content++;
    if (node->handles > 0)
        invalidate(files, node);
}

static void note_tail(struct files_node *node, uint64_t from)
{
    if (node->tail.until != node->content) {
        node->tail.since = node->content;
        node->tail.from = from;
    }
    node->tail.from = dfs_min(node->tail.from, from);
    node->tail.until = ++node->content;
}

void dfs_files_pages_stale_from(struct dfs_files *files, struct files_node *node, uint64_t from)
{
    note_tail(node, from);
    if (node->readers > 0)
        invalidate(files, node);
}

void dfs_files_pages_stale_attributes(struct dfs_files *files, struct files_node *node)
{
    note_tail(node, NO_PAGE);
    if (node->handles > 0)
        invalidate(files, node);
}

/* Wakes those who need no more than the pages that the kernel has, and with `is_late` those who waited to keep them. */
static void wake_satisfied(struct dfs_files *files, struct files_node *node, bool is_late)
{
    struct dfs_list ready;

    dfs_list_init(&ready);
    dfs_list_each(at, &node->awaiting_pages)
    {
        const struct files_request *request = dfs_container_of(at, struct files_request, waits);

        if (request->change <= node->pages || !has_kernel(files) || (is_late && request->waits_for_size)) {
            dfs_list_remove(at);
            dfs_list_push(&ready, at);
        }
    }
    if (node->handles > 0 || !dfs_list_empty(&node->awaiting_pages))
        invalidate(files, node);
    dfs_files_wake(&ready, DFS_OK, NULL);
}

/* Whatever is still stale is invalidated without its help. */
static void comparison_end(struct files_comparison *comparison)
{
    struct files_request *request = &comparison->base;

    dfs_files_call_drop(&request->files->adapter, &request->call);
    request->node->comparison = NULL;
    wake_satisfied(request->files, request->node, true);
    dfs_files_end_status(request, DFS_OK, NULL);
}

static void on_compare_late(struct client_timer *timer)
{
    comparison_end(dfs_container_of(timer, struct files_comparison, base.patience));
}

static void on_compared(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_comparison *comparison = dfs_container_of(call, struct files_comparison, base.call);
    struct files_node *node = comparison->base.node;
    const struct dfs_m_extents_page *page = result->message;

    if (result->status != DFS_OK || comparison->content != node->content || !may_notify(comparison->base.files, node))
        comparison_end(comparison);
    else
        notify(comparison->base.files, node,
               (struct dfs_files_result){.stale_from = dfs_min(comparison->from, page->next),
                                         .stale = page->spans,
                                         .stale_count = page->spans_count});
}

void dfs_files_pages_stale_since(struct dfs_files *files, struct files_node *node, const struct dfs_id *before,
                                 uint64_t size_before)
{
    const bool has_pages = has_kernel(files) && node->readers > 0 && node->touched != 0;

    if (!has_pages || size_before <= files->config.bounds.whole || files->config.has_writeback_cache ||
        node->pages != node->content || node->comparison != NULL) {
        dfs_files_pages_stale(files, node);
        return;
    }
    struct files_comparison *comparison = dfs_files_request_new(files, 0, DFS_FILES_INVALIDATED, sizeof *comparison);
    struct files_request *request = &comparison->base;

    request->node = dfs_files_node_use(node);
    node->comparison = comparison;
    comparison->content = ++node->content;
    comparison->from = node->size_bytes == size_before ? NO_PAGE : dfs_min(node->size_bytes, size_before);
    comparison->has_grown = node->size_bytes > size_before;
    /* No program can interrupt this request, so its timer is free. */
    dfs_client_timer_init(&request->patience, &files->clock, on_compare_late);
    dfs_client_timer_set_after(&request->patience, COMPARE_NS);
    dfs_files_call_start(&files->adapter, &request->call, DFS_CLIENT_COMPARE,
                         &(struct dfs_m_compare){.file = node->file, .other = *before}, on_compared);
}

bool dfs_files_pages_admit_size(struct files_request *request, struct files_node *node)
{
    if (node->comparison == NULL || !node->comparison->has_grown || request->waits_for_size)
        return true;
    request->waits_for_size = true;
    request->change = node->comparison->content;
    dfs_list_push(&node->awaiting_pages, &request->waits);
    return false;
}

static bool are_valid(struct files_request *request, struct files_node *node)
{
    if (node->pages == node->content || !has_kernel(request->files))
        return true;
    request->change = node->content;
    dfs_list_push(&node->awaiting_pages, &request->waits);
    invalidate_soon(request->files, node);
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
        !dfs_files_fences_stop(fences, &files->config.processes, node->openers, node->entry))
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
    node->pages = node->invalidating;
    node->invalidating = 0;
    files->invalidations.ended++;
    if (node->comparison != NULL)
        comparison_end(node->comparison);
    else
        wake_satisfied(files, node, false);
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
