/* swarm_latent.h - faults that leave a running cluster working, but would prevent a restart. */
#ifndef DFS_SIM_SWARM_SWARM_LATENT_H
#define DFS_SIM_SWARM_SWARM_LATENT_H

#include "sim/swarm/swarm_internal.h"

/* Some seeds get one that never ends, so the cluster must cure or report it before the operator's reboots.
 * true: there must be no other faults. */
bool sim_swarm_latent(struct swarm *swarm);

/* Some get a firewall or a small MTU for a minute of the workload. true: data servers must have no other faults. */
bool sim_swarm_obstructed(struct swarm *swarm);

#endif
