/* partial.h - finds the blocks of which some ranges leave out bytes. */
#ifndef DFS_CORE_META_CONTENT_PARTIAL_H
#define DFS_CORE_META_CONTENT_PARTIAL_H

#include "core/meta/persist/slices.h"

/* It begins as zeros. The caller frees `at` with dfs_free. */
struct meta_partial {
    struct meta_slice *at;
    uint32_t count;
};

/* Returns the number of slices. */
uint64_t meta_partial_add(struct meta_partial *partial, struct meta_slices slices);
/* Afterwards it has one slice of each such block, in the order of the blocks. */
void meta_partial_finish(const struct dfs_meta *meta, struct meta_partial *partial);
bool meta_partial_has(const struct meta_partial *partial, meta_block_no block);

#endif
