/*
 * heap.h - intrusive 4-ary min-heap by (time, order). Machines and the simulator keep their timers in it.
 *
 * Items with equal times leave in the order in which they were set, so that runs are deterministic. Setting and
 * removing cost O(log n). Each entry has the time beside the pointer, so comparing does not read the items.
 */
#ifndef DFS_CORE_BASE_HEAP_H
#define DFS_CORE_BASE_HEAP_H

#include "core/base/time.h"

#include <stddef.h>

#define DFS_HEAP_NONE UINT32_MAX

struct dfs_heap_item {
    uint32_t position; /* DFS_HEAP_NONE when not in a heap */
};

struct dfs_heap_entry {
    dfs_time_ns at;
    uint64_t order;
    struct dfs_heap_item *item;
};

struct dfs_heap {
    struct dfs_heap_entry *entries;
    size_t count;
    size_t capacity;
    uint64_t order_next;
};

static inline void dfs_heap_item_init(struct dfs_heap_item *item)
{
    item->position = DFS_HEAP_NONE;
}

static inline bool dfs_heap_has(const struct dfs_heap_item *item)
{
    return item->position != DFS_HEAP_NONE;
}

void dfs_heap_init(struct dfs_heap *heap);
void dfs_heap_close(struct dfs_heap *heap); /* forgets the items, frees the array */

/* Inserts an item. One that is already in the heap gets the new time, and comes after all others of that time. */
void dfs_heap_set(struct dfs_heap *heap, struct dfs_heap_item *item, dfs_time_ns at);
void dfs_heap_remove(struct dfs_heap *heap, struct dfs_heap_item *item); /* harmless when not in */

/* DFS_NEVER when empty. */
static inline dfs_time_ns dfs_heap_next(const struct dfs_heap *heap)
{
    return heap->count == 0 ? DFS_NEVER : heap->entries[0].at;
}

/* The earliest item, taken out; NULL when empty. */
struct dfs_heap_item *dfs_heap_take(struct dfs_heap *heap);

/* Takes out the earliest item if its time is <= now; NULL otherwise. */
static inline struct dfs_heap_item *dfs_heap_pop(struct dfs_heap *heap, dfs_time_ns now)
{
    return dfs_heap_next(heap) > now ? NULL : dfs_heap_take(heap);
}

/* The time of an item. Asserts that it is in the heap. */
dfs_time_ns dfs_heap_time(const struct dfs_heap *heap, const struct dfs_heap_item *item);

#endif
