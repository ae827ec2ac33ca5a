/* swarm_features.h - draws extents, sparse files, hard links and extended attributes. */
#ifndef DFS_SIM_SWARM_SWARM_FEATURES_H
#define DFS_SIM_SWARM_SWARM_FEATURES_H

#include "sim/swarm/swarm_internal.h"

/* The workload must be known. */
void sim_swarm_features(struct swarm *swarm);

/* May have the operator take snapshots. */
void sim_swarm_snapshots(struct swarm *swarm);

/* May add tree commands. Call it when the faults are drawn. */
void sim_swarm_trees(struct swarm *swarm);

#endif
