/* The caches of the simulated kernel: inodes with their attributes and pages, and names. */
#include "sim/workload/kernel_internal.h"

#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <string.h>

/* Pages ------------------------------------------------------------------------------------------------------------ */

void sim_pages_reserve(struct inode *inode, uint64_t bytes)
{
    const size_t old = inode->pages_count;
    const size_t count = (size_t)((bytes + PAGE_BYTES - 1) / PAGE_BYTES);

    if (count <= old)
        return;
    inode->bytes = dfs_realloc_array(inode->bytes, count, PAGE_BYTES);
    inode->pages = dfs_realloc_array(inode->pages, count, sizeof *inode->pages);
    memset(inode->pages + old, 0, (count - old) * sizeof *inode->pages);
    inode->pages_count = count;
}

static void pages_drop_span(struct sim_kernel *kernel, struct inode *inode, struct dfs_w_span span)
{
    inode->changed_clock = ++kernel->clock;
    for (uint64_t i = span.from / PAGE_BYTES; i < inode->pages_count && i * PAGE_BYTES < span.to; i++) {
        inode->pages[i].is_valid = false;
        inode->pages[i].is_doomed = inode->pages[i].is_locked;
    }
}

void sim_pages_drop(struct sim_kernel *kernel, struct inode *inode)
{
    pages_drop_span(kernel, inode, (struct dfs_w_span){0, UINT64_MAX});
}

/* As truncate_pagecache_range: whole pages are dropped, and the others are zeroed in place. */
void sim_pages_zero(struct inode *inode, uint64_t from, uint64_t to)
{
    for (uint64_t end; from < to && from / PAGE_BYTES < inode->pages_count; from = end) {
        struct page *page = &inode->pages[from / PAGE_BYTES];

        end = dfs_min(to, (from / PAGE_BYTES + 1) * PAGE_BYTES);
        memset(inode->bytes + from, 0, end - from);
        page->is_valid &= end - from < PAGE_BYTES;
        page->is_doomed = page->is_locked;
    }
}

static void report_invalidated(struct sim_kernel *kernel, uint64_t node)
{
    const struct dfs_files_node argument = {.node = node};

    sim_kernel_notify(kernel, DFS_FILES_INVALIDATED, &argument, sizeof argument);
}

static void end_invalidations(struct sim_kernel *kernel, struct inode *inode)
{
    for (size_t i = 0; i < inode->pages_count; i++) {
        if (inode->pages[i].is_doomed)
            return;
    }
    for (; inode->invalidations_waiting > 0; inode->invalidations_waiting--) {
        report_invalidated(kernel, inode->node);
        kernel->has_garbage = true;
    }
}

void sim_pages_unlock(struct sim_kernel *kernel, struct inode *inode, struct sim_call *call)
{
    for (size_t i = call->state.page; i < call->state.page + call->state.pages; i++)
        inode->pages[i] = (struct page){.is_valid = inode->pages[i].is_valid && !inode->pages[i].is_doomed};
    call->state.pages = 0;
    end_invalidations(kernel, inode);
    sim_kernel_wake(kernel);
}

void sim_inode_invalidate(struct sim_kernel *kernel, uint64_t node, const struct sim_invalidation *wanted)
{
    struct inode *inode = sim_inode_find(kernel, node);

    if (inode == NULL) {
        report_invalidated(kernel, node);
        return;
    }
    inode->invalidations_due -= inode->invalidations_due > 0; /* the inode may be newer than the request */
    inode->invalidations_waiting++;
    inode->size_bytes = dfs_max(inode->size_bytes, wanted->grown_to);
    sim_inode_outdate(kernel, inode);
    for (size_t i = 0; i < wanted->stale_count; i++)
        pages_drop_span(kernel, inode, wanted->stale[i]);
    end_invalidations(kernel, inode);
}

/* Inodes ----------------------------------------------------------------------------------------------------------- */

struct inode *sim_inode_find(const struct sim_kernel *kernel, uint64_t node)
{
    return dfs_map_find(&kernel->inodes, &node);
}

struct inode *sim_inode_get(const struct sim_kernel *kernel, uint64_t node)
{
    struct inode *inode = sim_inode_find(kernel, node);

    DFS_ASSERT(inode != NULL);
    return inode;
}

static struct inode *inode_add(struct sim_kernel *kernel, uint64_t node, uint64_t entry)
{
    struct inode *inode = dfs_alloc_zero(sizeof *inode);

    inode->node = node;
    inode->entry = entry;
    inode->serial = ++kernel->inodes_added;
    dfs_list_init(&inode->names);
    dfs_list_init(&inode->children);
    dfs_map_insert(&kernel->inodes, inode);
    dfs_list_push(&kernel->unnamed, &inode->link);
    return inode;
}

static void inode_free(struct sim_kernel *kernel, struct inode *inode)
{
    (void)dfs_map_remove(&kernel->inodes, &inode->node);
    dfs_list_remove(&inode->link);
    dfs_free(inode->bytes);
    dfs_free(inode->pages);
    dfs_free(inode);
}

void sim_inode_outdate(struct sim_kernel *kernel, struct inode *inode)
{
    inode->attributes_clock = ++kernel->clock;
    inode->valid_until = 0;
}

void sim_inode_refresh(struct sim_kernel *kernel, const struct dfs_files_attributes *attributes, uint64_t clock)
{
    struct inode *inode = sim_inode_get(kernel, attributes->node);

    if (inode->attributes_clock > clock || inode->is_resizing)
        return;
    if (inode->size_bytes != attributes->size_bytes)
        sim_pages_drop(kernel, inode);
    inode->size_bytes = attributes->size_bytes;
    inode->attributes = *attributes;
    inode->attributes_clock = ++kernel->clock;
    inode->valid_until = now_of(kernel) + attributes->keep_ns;
}

struct inode *sim_inode_found(struct sim_kernel *kernel, const struct dfs_files_attributes *attributes, uint64_t clock)
{
    struct inode *inode = sim_inode_find(kernel, attributes->node);

    if (inode == NULL)
        inode = inode_add(kernel, attributes->node, attributes->entry);
    inode->entry = attributes->entry;
    inode->attributes.kind = attributes->kind;
    inode->lookups++;
    sim_inode_refresh(kernel, attributes, clock);
    return inode;
}

static bool is_used(struct sim_kernel *kernel, const struct inode *inode)
{
    const uint64_t node = inode->node;

    if (node == DFS_NODE_ROOT || inode->opens > 0 || inode->invalidations_due + inode->invalidations_waiting > 0)
        return true;
    dfs_list_each(at, &kernel->calls)
    {
        const struct sim_walk *walks = dfs_container_of(at, struct sim_call, state.link)->state.walks;

        if (walks[0].parent == node || walks[0].node == node || walks[1].parent == node || walks[1].node == node) {
            kernel->has_garbage = true; /* when that call has ended */
            return true;
        }
    }
    return false;
}

static void dentry_detach(struct sim_kernel *kernel, struct dentry *dentry)
{
    struct inode *inode = sim_inode_get(kernel, dentry->node);
    struct dfs_list *older = kernel->unnamed.prev;

    dfs_list_remove(&dentry->of_node);
    kernel->has_garbage = true;
    if (!dfs_list_empty(&inode->names))
        return;
    while (older != &kernel->unnamed && dfs_container_of(older, struct inode, link)->serial > inode->serial)
        older = older->prev;
    dfs_list_insert(older->next, &inode->link);
}

static void dentry_free(struct sim_kernel *kernel, struct dentry *dentry)
{
    dentry_detach(kernel, dentry);
    (void)dfs_map_remove(&kernel->dentries_by_key, &dentry->key);
    dfs_list_remove(&dentry->of_parent);
    dfs_list_remove(&dentry->link);
    dfs_free(dentry);
}

/* Drops the names of the node, and those in it. */
void sim_dentries_evict(struct sim_kernel *kernel, uint64_t node)
{
    struct inode *inode = sim_inode_find(kernel, node);

    if (inode == NULL)
        return;
    dfs_list_each(at, &inode->names) dentry_free(kernel, dfs_container_of(at, struct dentry, of_node));
    dfs_list_each(at, &inode->children) dentry_free(kernel, dfs_container_of(at, struct dentry, of_parent));
}

void sim_inodes_collect(struct sim_kernel *kernel)
{
    if (!kernel->has_garbage)
        return;
    kernel->has_garbage = false;
    for (struct dfs_list *at = kernel->unnamed.next; at != &kernel->unnamed;) {
        struct inode *inode = dfs_container_of(at, struct inode, link);
        const struct dfs_files_forget forget = {.node = inode->node, .times = inode->lookups};

        at = at->next;
        if (is_used(kernel, inode))
            continue;
        sim_dentries_evict(kernel, inode->node);
        sim_kernel_notify(kernel, DFS_FILES_FORGET, &forget, sizeof forget);
        at = inode->link.next; /* its children may have joined the list */
        inode_free(kernel, inode);
    }
}

/* Names ------------------------------------------------------------------------------------------------------------ */

static struct dentry_key key_of(uint64_t parent, const char *name)
{
    return (struct dentry_key){parent, dfs_hash64(0, name, strlen(name))};
}

struct dentry *sim_dentry_find(const struct sim_kernel *kernel, uint64_t parent, const char *name)
{
    const struct dentry_key key = key_of(parent, name);
    struct dentry *dentry = dfs_map_find(&kernel->dentries_by_key, &key);

    DFS_ASSERT(dentry == NULL || strcmp(dentry->name, name) == 0);
    return dentry;
}

void sim_dentry_drop(struct sim_kernel *kernel, uint64_t parent, const char *name)
{
    struct dentry *dentry = sim_dentry_find(kernel, parent, name);

    if (dentry != NULL)
        dentry_free(kernel, dentry);
}

void sim_dentry_set(struct sim_kernel *kernel, uint64_t parent, const char *name, uint64_t node, dfs_time_ns until)
{
    struct dentry *dentry = sim_dentry_find(kernel, parent, name);
    struct inode *inode = sim_inode_get(kernel, node);

    if (dentry == NULL) {
        dentry = dfs_alloc_zero(sizeof *dentry + strlen(name) + 1);
        dentry->key = key_of(parent, name);
        memcpy(dentry->name, name, strlen(name));
        dfs_list_push(&kernel->dentries, &dentry->link);
        dfs_list_push(&sim_inode_get(kernel, parent)->children, &dentry->of_parent);
        dfs_map_insert(&kernel->dentries_by_key, dentry);
    } else {
        dentry_detach(kernel, dentry);
    }
    dfs_list_remove(&inode->link);
    dfs_list_push(&inode->names, &dentry->of_node);
    dentry->node = node;
    dentry->valid_until = until;
}

bool sim_kernel_drop_caches(struct sim_kernel *kernel)
{
    dfs_list_each(at, &kernel->dentries) dentry_free(kernel, dfs_container_of(at, struct dentry, link));
    kernel->has_garbage = true;
    sim_inodes_collect(kernel);
    return dfs_list_empty(&kernel->calls) && kernel->inodes.count == 1;
}

/* Leaves only the root. */
void sim_caches_clear(struct sim_kernel *kernel)
{
    dfs_list_each(at, &kernel->dentries) dentry_free(kernel, dfs_container_of(at, struct dentry, link));
    dfs_list_each(at, &kernel->unnamed) inode_free(kernel, dfs_container_of(at, struct inode, link));
    (void)inode_add(kernel, DFS_NODE_ROOT, 0);
}
