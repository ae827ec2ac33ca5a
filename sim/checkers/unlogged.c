#include "sim/checkers/unlogged.h"

#include "core/base/mem.h"
#include "core/data/store/block_file.h"

#include <string.h>

struct sim_unlogged_deletion {
    const struct sim_host *host;
    uint64_t life;
    struct dfs_block_id block;
};

void sim_unlogged_note(struct sim_run *run, struct sim_unlogged *unlogged, const struct sim_seen *seen)
{
    const struct dfs_m_remove_done *done = sim_seen_body(run, seen);
    const struct sim_host *host = seen->message->from;

    for (uint32_t i = 0; done != NULL && i < done->blocks_count; i++) {
        if (done->blocks[i].status != DFS_NO_SPACE)
            continue;
        const struct dfs_block_id id = data_block_id(&done->blocks[i].block);

        unlogged->at = dfs_grow_array(unlogged->at, unlogged->count, sizeof *unlogged->at);
        unlogged->at[unlogged->count++] = (struct sim_unlogged_deletion){
            host, sim_host_lives(host), dfs_generation_is_shard(id.generation) ? dfs_shard_block(&id) : id};
    }
}

void sim_unlogged_close(struct sim_unlogged *unlogged)
{
    dfs_free(unlogged->at);
    *unlogged = (struct sim_unlogged){.count = 0};
}

bool sim_unlogged_has(const struct sim_unlogged *unlogged, const struct sim_host *host,
                      const struct dfs_block_id *block)
{
    for (size_t i = 0; i < unlogged->count; i++) {
        const struct sim_unlogged_deletion *at = &unlogged->at[i];

        if (at->host == host && at->life == sim_host_lives(host) && memcmp(&at->block, block, sizeof *block) == 0)
            return true;
    }
    return false;
}
