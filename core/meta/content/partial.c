#include "core/meta/content/partial.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/persist/apply.h"

#include <stdlib.h>

static int compare_blocks(const void *a, const void *b)
{
    const struct meta_slice *left = a;
    const struct meta_slice *right = b;

    return (left->block > right->block) - (left->block < right->block);
}

static int compare_slices(const void *a, const void *b)
{
    const struct meta_slice *left = a;
    const struct meta_slice *right = b;

    return left->block != right->block ? compare_blocks(a, b) : (left->skip > right->skip) - (left->skip < right->skip);
}

uint64_t meta_partial_add(struct meta_partial *partial, struct meta_slices slices)
{
    struct meta_slice slice;
    uint64_t count = 0;

    for (; meta_slices_next(&slices, &slice); count++) {
        if (slice.length == meta_block_bytes(meta_blockmap_block(slices.meta->map, slice.block)))
            continue;
        partial->at = dfs_grow_array(partial->at, partial->count, sizeof *partial->at);
        partial->at[partial->count++] = slice;
    }
    return count;
}

/* The extents of a sparse file share blocks, so several slices may add up to a whole one. */
void meta_partial_finish(const struct dfs_meta *meta, struct meta_partial *partial)
{
    const uint32_t count = partial->count;

    if (count > 0)
        qsort(partial->at, count, sizeof *partial->at, compare_slices);
    partial->count = 0;
    for (uint32_t i = 0, used_to = 0; i < count; i++) {
        const struct meta_slice slice = partial->at[i];

        if (slice.skip <= used_to)
            used_to = (uint32_t)dfs_max(used_to, slice.skip + slice.length);
        if (i + 1 < count && partial->at[i + 1].block == slice.block)
            continue;
        if (used_to < meta_block_bytes(meta_blockmap_block(meta->map, slice.block)))
            partial->at[partial->count++] = slice;
        used_to = 0;
    }
}

bool meta_partial_has(const struct meta_partial *partial, meta_block_no block)
{
    const struct meta_slice key = {.block = block};

    return partial->count > 0 && bsearch(&key, partial->at, partial->count, sizeof key, compare_blocks) != NULL;
}
