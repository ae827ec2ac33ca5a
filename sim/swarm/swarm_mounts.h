/* swarm_mounts.h - seeds that test only mounts. */
#ifndef DFS_SIM_SWARM_SWARM_MOUNTS_H
#define DFS_SIM_SWARM_SWARM_MOUNTS_H

#include "sim/swarm/swarm_internal.h"

/* Draws the workload and the faults. */
void sim_swarm_mounts(struct swarm *swarm);

#endif
