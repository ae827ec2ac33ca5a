/* swarm_features.h - draws extents, sparse files, hard links and extended attributes. */
#ifndef DFS_SIM_SWARM_SWARM_FEATURES_H
#define DFS_SIM_SWARM_SWARM_FEATURES_H

#include "sim/swarm/swarm_internal.h"

/* The workload and the releases of the hosts must be known. */
void sim_swarm_features(struct swarm *swarm);

/* For a cluster that has or gets the features. */
void sim_swarm_snapshots(struct swarm *swarm);

/* May add tree commands. Call it when the features and releases are drawn. */
void sim_swarm_trees(struct swarm *swarm);

#endif
