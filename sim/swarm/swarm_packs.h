/* swarm_packs.h - seeds in which data servers store small blocks in logs and packs. */
#ifndef DFS_SIM_SWARM_SWARM_PACKS_H
#define DFS_SIM_SWARM_SWARM_PACKS_H

#include "sim/swarm/swarm_internal.h"

/* Some seeds cut the power of data servers while logs wrap and packs are rewritten. true: these are all of
 * its faults. */
bool sim_swarm_power_cuts(struct swarm *swarm);

/* Gives most seeds tiny logs. Call it last. */
void sim_swarm_packs(struct swarm *swarm);

#endif
