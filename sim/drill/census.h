/*
 * census.h - counts the replicas on a sample's simulated disks, in bytes of the real cluster. It never asks the
 * metadata server.
 */
#ifndef DFS_SIM_DRILL_CENSUS_H
#define DFS_SIM_DRILL_CENSUS_H

#include "sim/risk/sample.h"
#include "sim/world/state.h"

struct sim_census {
    double lost_bytes;        /* of blocks without a replica */
    double lost_single_bytes; /* of those, with replication 1 */
    double missing_bytes;     /* of replicas that the other blocks lack */
    uint32_t replication;     /* the highest of a block that lacks one */
    uint32_t most_missing;    /* the most replicas that one block lacks */
    bool lacks_shards;        /* these count as replicas above, and a coded block wants six */
};

/* Ignores the replicas on the servers that are `absent`. If those are only being drained, no block counts as lost.
 * ret_stored_bytes, unless NULL, gets one figure for each data server. O(blocks). */
struct sim_census sim_census_take(const struct sim_run *run, const struct sim_sample *sample,
                                  const struct sim_host_set *absent, bool is_drain, double *ret_stored_bytes);

/* Gives each replica that is missing without the `absent` servers to the server with the most `free_bytes` that has
 * none of its block, and reduces that figure. Returns the bytes that fit nowhere. O(blocks + missing x servers). */
double sim_census_unplaced(const struct sim_run *run, const struct sim_sample *sample,
                           const struct sim_host_set *absent, double *free_bytes);

#endif
