/* readable.h - which copies of a block or of its shards a reader is sent to. A data server that decodes is one too. */
#ifndef DFS_CORE_META_COPIES_READABLE_H
#define DFS_CORE_META_COPIES_READABLE_H

#include "core/meta/server/server.h"
#include "core/meta/state/blockmap.h"

/* 0: the best copies to ask, 2: the last resort, 3: never. */
uint32_t meta_copy_rank(const struct meta_copy *copy);
bool meta_copy_is_readable(const struct dfs_meta *meta, const struct meta_copy *copy);

/* The servers of the shards, one for each copy. 0 if they have fewer than four different ones. */
uint32_t meta_stripe_readable(const struct dfs_meta *meta, const struct meta_stripe *stripe,
                              uint16_t ret_nodes[DFS_REPLICAS_MAX]);

/* A grant with which these servers read a block's shards from each other. No client can use it. `replicas` has room for
 * all of them. false: one of them is no member. */
bool meta_shard_grant(struct dfs_meta *meta, meta_block_no block, const uint16_t *nodes, uint32_t count,
                      struct dfs_w_replica *replicas, struct dfs_w_grant *ret_grant);

#endif
