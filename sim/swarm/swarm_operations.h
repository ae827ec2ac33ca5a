/* swarm_operations.h - draws that depend on a seed's workload and faults, and so come last. */
#ifndef DFS_SIM_SWARM_SWARM_OPERATIONS_H
#define DFS_SIM_SWARM_SWARM_OPERATIONS_H

#include "sim/swarm/swarm_internal.h"

/* A second auth server, its promotion, and faults of the auth servers while accounts change. */
void sim_swarm_auth(struct swarm *swarm);

#endif
