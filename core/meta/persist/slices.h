/*
 * slices.h - reads any version as a sequence of slices, whether it is sliced or consists of whole blocks.
 */
#ifndef DFS_CORE_META_PERSIST_SLICES_H
#define DFS_CORE_META_PERSIST_SLICES_H

#include "core/meta/persist/sharing.h"

/* Valid until the state changes. */
struct meta_slices {
    const struct dfs_meta *meta;
    const struct meta_version *version;
    uint64_t from; /* what is left */
    uint64_t to;
    const struct meta_page *leaf;
    uint32_t place; /* in the leaf, or the index of the next block */
    uint64_t block_offset;
};

struct meta_slices meta_slices_of(const struct dfs_meta *meta, const struct meta_version *version, uint64_t from,
                                  uint64_t to);
/* The next one, clipped to the range. false: only a hole is left. */
[[nodiscard]] bool meta_slices_next(struct meta_slices *slices, struct meta_slice *ret_slice);

/* The slice that begins at `from`, or the hole up to the next one, which has block 0. Both end by `to`. */
struct meta_slice meta_slice_at(const struct dfs_meta *meta, const struct meta_version *version, uint64_t from,
                                uint64_t to);

/* The last block that begins at or before this offset; 0 if there is none. */
uint32_t meta_version_block_with(const struct dfs_meta *meta, const struct meta_version *version, uint64_t offset);

/* O(1) for a sliced version, otherwise O(blocks). */
struct meta_sums meta_version_sums(const struct dfs_meta *meta, const struct meta_version *version);

/* O(1), except for a composed version, which costs O(runs). */
struct meta_traits meta_version_traits(const struct dfs_meta *meta, const struct meta_version *version);

/* Whether a sliced version has no holes and no parts of blocks, as after sequential writes. O(1). */
bool meta_version_is_whole(const struct dfs_meta *meta, const struct meta_version *version);

#endif
