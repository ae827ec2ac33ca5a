#include "core/files/dirty/extents.h"

#include "core/base/list.h"
#include "core/base/mem.h"

#include <stddef.h>

static struct files_extent *extent_of(struct dfs_avl_node *node)
{
    return node == NULL ? NULL : dfs_container_of(node, struct files_extent, at);
}

static int by_place(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const uint64_t from = dfs_container_of_const(a, struct files_extent, at)->from;
    const uint64_t other = dfs_container_of_const(b, struct files_extent, at)->from;

    return from < other ? -1 : from > other;
}

void dfs_files_extents_init(struct files_extents *extents)
{
    dfs_avl_init(&extents->all, by_place);
    extents->bytes = 0;
}

static uint64_t counted(const struct files_extent *extent, uint64_t bytes)
{
    return dfs_files_extent_is_zeros(extent) ? 0 : bytes;
}

static void drop(struct files_extents *extents, struct files_extent *extent)
{
    extents->bytes -= counted(extent, extent->to - extent->from);
    dfs_avl_remove(&extents->all, &extent->at);
    dfs_free(extent);
}

void dfs_files_extents_close(struct files_extents *extents)
{
    while (extents->all.root != NULL)
        drop(extents, extent_of(extents->all.root));
}

static struct files_extent *add(struct files_extents *extents, uint64_t from, uint64_t to, uint64_t position)
{
    struct files_extent *extent = dfs_alloc_zero(sizeof *extent);

    extent->from = from;
    extent->to = to;
    extent->position = position;
    extents->bytes += counted(extent, to - from);
    (void)dfs_avl_insert(&extents->all, &extent->at);
    return extent;
}

static struct files_extent *find(const struct files_extents *extents, uint64_t offset)
{
    struct dfs_avl_node *node = extents->all.root;
    struct files_extent *found = NULL;

    while (node != NULL) {
        struct files_extent *extent = extent_of(node);

        if (extent->to > offset) {
            found = extent;
            node = node->left;
        } else {
            node = node->right;
        }
    }
    return found;
}

const struct files_extent *dfs_files_extents_find(const struct files_extents *extents, uint64_t offset)
{
    return find(extents, offset);
}

const struct files_extent *dfs_files_extents_next(const struct files_extent *extent)
{
    return extent_of(dfs_avl_next(&extent->at));
}

void dfs_files_extents_cut(struct files_extents *extents, uint64_t from, uint64_t to)
{
    struct files_extent *extent = find(extents, from);

    while (extent != NULL && extent->from < to) {
        struct files_extent *next = extent_of(dfs_avl_next(&extent->at));
        const struct files_extent was = *extent;

        if (was.from < from) { /* its beginning stays, and keeps its place in the tree */
            extents->bytes -= counted(extent, was.to - from);
            extent->to = from;
        } else {
            drop(extents, extent);
        }
        if (was.to > to)
            (void)add(extents, to, was.to, was.position + (to - was.from));
        extent = next;
    }
}

void dfs_files_extents_put(struct files_extents *extents, uint64_t from, uint64_t to, uint64_t position)
{
    struct files_extent *extent;
    struct files_extent *other;

    if (from >= to)
        return;
    dfs_files_extents_cut(extents, from, to);
    extent = add(extents, from, to, position);
    other = extent_of(dfs_avl_prev(&extent->at));
    if (other != NULL && other->to == from && other->position + (other->to - other->from) == position) {
        drop(extents, extent);
        other->to = to;
        extents->bytes += counted(other, to - from);
        extent = other;
    }
    other = extent_of(dfs_avl_next(&extent->at));
    if (other != NULL && extent->to == other->from &&
        extent->position + (extent->to - extent->from) == other->position) {
        const uint64_t end = other->to;

        extents->bytes += counted(extent, end - extent->to);
        drop(extents, other);
        extent->to = end;
    }
}

bool dfs_files_extents_gap(const struct files_extents *extents, uint64_t from, uint64_t to, uint64_t *ret_from,
                           uint64_t *ret_to)
{
    const struct files_extent *extent = find(extents, from);

    while (from < to && extent != NULL && extent->from <= from) {
        from = extent->to;
        extent = dfs_files_extents_next(extent);
    }
    *ret_from = from;
    *ret_to = extent != NULL && extent->from < to ? extent->from : to;
    return from < to;
}

void dfs_files_extents_copy(struct files_extents *to, const struct files_extents *from, uint64_t first, uint64_t last,
                            uint64_t at)
{
    for (const struct files_extent *extent = find(from, first); extent != NULL && extent->from < last;
         extent = dfs_files_extents_next(extent)) {
        const uint64_t begin = extent->from < first ? first : extent->from;
        const uint64_t end = extent->to < last ? extent->to : last;

        dfs_files_extents_put(to, at + (begin - first), at + (end - first), extent->position + (begin - extent->from));
    }
}

void dfs_files_extents_move(struct files_extents *to, struct files_extents *from)
{
    dfs_files_extents_close(to);
    *to = *from;
    dfs_files_extents_init(from);
}
