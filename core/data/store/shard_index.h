/* shard_index.h - finds the shards of a block in the index. */
#ifndef DFS_CORE_DATA_STORE_SHARD_INDEX_H
#define DFS_CORE_DATA_STORE_SHARD_INDEX_H

#include "core/data/store/index.h"
#include "core/wire/shard.h"

/* This server's usable shard of the block, with the lowest number of the set. NULL: it has none. */
const struct data_block *data_shard_find(const struct data_index *index, const struct dfs_block_id *block,
                                         uint32_t numbers);

#endif
