/* shard.h - the names under which the shards of a block are stored and sent. Pure. */
#ifndef DFS_CORE_WIRE_SHARD_H
#define DFS_CORE_WIRE_SHARD_H

#include "core/base/shards.h"
#include "core/env/env.h"

static inline struct dfs_block_id dfs_shard_id(const struct dfs_block_id *block, uint32_t number)
{
    return (struct dfs_block_id){block->file, block->index, dfs_shard_generation(block->generation, number)};
}

static inline struct dfs_block_id dfs_shard_block(const struct dfs_block_id *shard)
{
    return (struct dfs_block_id){shard->file, shard->index, shard->generation & DFS_GENERATION_MAX};
}

#endif
