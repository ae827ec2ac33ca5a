/*
 * sharing.h - which blocks go with a version, and which stay because other versions consist of them (state/layouts.h).
 */
#ifndef DFS_CORE_META_PERSIST_SHARING_H
#define DFS_CORE_META_PERSIST_SHARING_H

#include "core/meta/server/server.h"
#include "core/meta/state/layouts.h"
#include "core/meta/state/trees.h"

/* The root of a sliced version; NULL: it is one hole. */
const struct meta_page *meta_version_root(const struct dfs_meta *meta, const struct meta_version *version);

/* Blocks of a version as its readers see them. A sliced version has one for each slice. */
uint32_t meta_version_blocks(const struct dfs_meta *meta, const struct meta_version *version);
meta_block_no meta_version_block(const struct dfs_meta *meta, const struct meta_version *version, uint32_t index);
/* Where block `index` begins in the file; with the count of blocks: its size. */
uint64_t meta_version_offset(const struct dfs_meta *meta, const struct meta_version *version, uint32_t index);

/*
 * A version has expired: it leaves its path, and its layout goes. *ret_blocks, which the caller frees, lists the blocks that no version needs any more. They are
 * still in the map. meta_blocks_drop takes them out, and the version with its last block.
 */
uint32_t meta_version_release(struct dfs_meta *meta, struct meta_version *version, meta_block_no **ret_blocks);
void meta_blocks_drop(struct dfs_meta *meta, struct meta_version *version, const meta_block_no *blocks, uint32_t count);

/* Both at once, for EXPIRE records. During a replay the blocks stay until meta_sharing_replayed. */
void meta_version_expired(struct dfs_meta *meta, struct meta_version *version);

/* A layout that has the names of its blocks gets the blocks. false: one is not there. */
bool meta_layout_resolve(struct dfs_meta *meta, const struct meta_version *version);

/* The replay is over: layouts get their blocks, and blocks that no version needs go. false: a layout has a block that is not there. */
bool meta_sharing_replayed(struct dfs_meta *meta);

/* A block counts for the account that uploaded it from its commit (1) until it leaves the map (-1). */
void meta_block_charge(struct dfs_meta *meta, meta_block_no number, int sign);

#endif
