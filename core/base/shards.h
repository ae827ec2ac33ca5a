/*
 * shards.h - the numbers and lengths of an erasure-coded block's shards. core/data/shards/code.h has their contents.
 *
 * A shard is stored, copied and verified like a block. It has the file, the index and the CRC of its block. Its
 * generation is that of the block, plus the top bit and its number. Pure.
 */
#ifndef DFS_CORE_BASE_SHARDS_H
#define DFS_CORE_BASE_SHARDS_H

#include "core/base/limits.h"

#include <stdint.h>

#define DFS_SHARDS 6
#define DFS_SHARDS_NEEDED 4 /* any so many restore the block; the first ones hold its bytes, the others parity */
#define DFS_SHARDS_PARITY (DFS_SHARDS - DFS_SHARDS_NEEDED)

/* A set of shards has one bit for each number. */
#define DFS_SHARDS_ALL ((1u << DFS_SHARDS) - 1)

/* Blocks with a higher generation are not coded, and no upload gets one. */
#define DFS_GENERATION_BITS 24
#define DFS_GENERATION_MAX ((UINT32_C(1) << DFS_GENERATION_BITS) - 1)
#define DFS_GENERATION_SHARD (UINT32_C(1) << 31)

/* What a shard has besides its cells and the CRCs of the block's chunks. */
#define DFS_SHARD_TRAILER_BYTES 48

static inline uint32_t dfs_shard_generation(uint32_t generation, uint32_t number)
{
    return DFS_GENERATION_SHARD | number << DFS_GENERATION_BITS | generation;
}

static inline uint32_t dfs_shard_number(uint32_t generation)
{
    return (generation & ~DFS_GENERATION_SHARD) >> DFS_GENERATION_BITS;
}

static inline bool dfs_generation_is_shard(uint32_t generation)
{
    return (generation & DFS_GENERATION_SHARD) != 0 && dfs_shard_number(generation) < DFS_SHARDS;
}

/* The part of each shard that the first `bytes` of a block need. `bytes` is whole chunks, or the block's length. */
static inline uint32_t dfs_shard_cell_bytes(uint32_t bytes)
{
    return (bytes + DFS_SHARDS_NEEDED - 1) / DFS_SHARDS_NEEDED;
}

static inline uint32_t dfs_shard_bytes(uint32_t block_bytes)
{
    const uint32_t chunks = (block_bytes + DFS_CHUNK_BYTES - 1) / DFS_CHUNK_BYTES;

    return dfs_shard_cell_bytes(block_bytes) + 4 * chunks + DFS_SHARD_TRAILER_BYTES;
}

static inline uint32_t dfs_shards_count(uint32_t set)
{
    return (uint32_t)__builtin_popcount(set);
}

#endif
