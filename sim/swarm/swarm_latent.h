/* swarm_latent.h - faults that leave a running cluster working, but would prevent a restart. */
#ifndef DFS_SIM_SWARM_SWARM_LATENT_H
#define DFS_SIM_SWARM_SWARM_LATENT_H

#include "sim/swarm/swarm_internal.h"

/* Some seeds get one that lasts for over a minute. true: there must be no other faults of data servers. */
bool sim_swarm_latent(struct swarm *swarm);

#endif
