/* swarm_handovers.h - replaces, clones and restarts the mounts of any seed, beside its other faults. */
#ifndef DFS_SIM_SWARM_SWARM_HANDOVERS_H
#define DFS_SIM_SWARM_SWARM_HANDOVERS_H

#include "sim/swarm/swarm_internal.h"

/* Call this after all other faults were drawn. */
void sim_swarm_handovers(struct swarm *swarm);

/* Crashes a mount while it holds a lock, and restarts it at once. */
void sim_swarm_remount(struct swarm *swarm);

#endif
