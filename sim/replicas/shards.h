/*
 * shards.h - the model's view of erasure-coded blocks.
 *
 * Each shard is a block of the model, with holders of its own. The arithmetic here shares no code with core/data/shards
 * or ISA-L, and follows only the description of the format.
 */
#ifndef DFS_SIM_REPLICAS_SHARDS_H
#define DFS_SIM_REPLICAS_SHARDS_H

#include "sim/replicas/copies.h"

struct sim_stripe {
    struct sim_block *shards[DFS_SHARDS];
};

/* A data server has published this record. If it is a shard, ties it to its block. */
void sim_shards_link(struct sim_copies *copies, struct sim_block *shard);

/* How many different shards of the block are intact on these servers (by host number), or with NULL on any disk. */
uint32_t sim_shards_on(struct sim_run *run, const struct sim_block *block, const struct sim_host_set *servers);

/* The replicas that are as safe as so many shards. */
static inline uint32_t sim_shards_as_replicas(uint32_t shards)
{
    return shards >= DFS_SHARDS_NEEDED ? shards - DFS_SHARDS_NEEDED + 1 : 0;
}

/* Reads a block from an intact replica, or else decodes it. `ret_bytes` has room for its length. false: it is lost. */
bool sim_block_read(struct sim_run *run, const struct sim_block *block, uint8_t *ret_bytes);

/* Derives a shard from the bytes of its block. `ret_bytes` has room for dfs_shard_bytes, which it returns. */
uint32_t sim_shard_make(const struct dfs_block_id *shard, const uint8_t *block_bytes, uint32_t length_bytes,
                        uint8_t *ret_bytes);

/* Whether the file of a shard has what the format derives from these bytes of its block. */
bool sim_shard_is_right(const struct sim_block *shard, const struct sim_file *file, const uint8_t *block_bytes);

/* The failure domains of a data server. */
uint32_t sim_server_host(const struct sim_run *run, uint32_t data);
uint32_t sim_server_zone(const struct sim_run *run, uint32_t data);

/* Whether these servers (by host number) could hold six shards with at most two in a host or zone. */
bool sim_shards_fit_on(const struct sim_run *run, const struct sim_host_set *servers);

#endif
