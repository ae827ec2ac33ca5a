/* swarm_partial.h - seeds in which data servers are partly broken for so long that the status must name them. */
#ifndef DFS_SIM_SWARM_SWARM_PARTIAL_H
#define DFS_SIM_SWARM_SWARM_PARTIAL_H

#include "sim/swarm/swarm_internal.h"

/* Stretches the workload and draws the faults. false: the seed is not one of them, and the scenario is unchanged. */
bool sim_swarm_partial(struct swarm *swarm);

#endif
