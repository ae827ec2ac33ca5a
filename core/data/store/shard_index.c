#include "core/data/store/shard_index.h"

const struct data_block *data_shard_find(const struct data_index *index, const struct dfs_block_id *block,
                                         uint32_t numbers)
{
    if (index->shards_count == 0 || block->generation > DFS_GENERATION_MAX)
        return NULL;
    for (uint32_t number = 0; number < DFS_SHARDS; number++) {
        const struct dfs_block_id id = dfs_shard_id(block, number);
        const struct data_block *shard = (numbers >> number & 1) != 0 ? data_block_find(index, &id) : NULL;

        if (shard != NULL && !shard->bad && !shard->removing)
            return shard;
    }
    return NULL;
}
