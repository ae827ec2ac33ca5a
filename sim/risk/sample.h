/*
 * sample.h - a cluster that is small enough to simulate, and stands for one that holds much more data.
 *
 * The sample has the same servers, settings, mean block size and fullness, but fewer blocks. Its repairs therefore move
 * blocks at the same rate, and the real ones take `time_stretch` times as long.
 */
#ifndef DFS_SIM_RISK_SAMPLE_H
#define DFS_SIM_RISK_SAMPLE_H

#include "core/conf/text.h"
#include "sim/scenario/scenario.h"

/* A run holds a million replicas. */
#define SIM_SAMPLE_REPLICAS_MAX 1000000

/* The level of erasure-coded blocks; the others are by replication. */
#define SIM_LEVEL_CODED 0

/* The blocks with one replication. In the sample they all have the same size. */
struct sim_sample_level {
    double data_bytes; /* of the real cluster, as is the next */
    uint64_t real_blocks;
    uint64_t blocks;
};

struct sim_sample {
    struct sim_sample_level levels[DFS_REPLICAS_MAX + 1]; /* by replication */
    uint64_t data_bytes;                                  /* of the real cluster, as is the next */
    uint64_t real_blocks;
    uint64_t blocks;
    double stretch;      /* real_blocks / blocks; 1: the whole cluster is simulated */
    double time_stretch; /* of copying: `stretch`, or more if the sample has a higher repair_bandwidth */
    double grace_cut_s;  /* by which repair_grace was shortened */
};

/* The data servers that a block of this level needs. */
static inline uint32_t sim_level_servers(uint32_t level)
{
    return level == SIM_LEVEL_CODED ? DFS_SHARDS : level;
}

/* The share of the block that each of them stores. */
static inline double sim_level_share(uint32_t level)
{
    return level == SIM_LEVEL_CODED ? 1.0 / DFS_SHARDS_NEEDED : 1;
}

/* Turns the scenario into its sample, without workload, faults and expectations. `blocks` 0: as many as the placement
 * needs. false: *ret_why says what to change. */
bool sim_sample_make(struct sim_scenario *scenario, uint64_t blocks, struct sim_sample *ret_sample,
                     struct dfs_why *ret_why);

#endif
