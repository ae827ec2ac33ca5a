/* swarm_upgrade.h - seeds whose cluster was created by an earlier release. */
#ifndef DFS_SIM_SWARM_SWARM_UPGRADE_H
#define DFS_SIM_SWARM_SWARM_UPGRADE_H

#include "sim/swarm/swarm_internal.h"

/* Gives some seeds an earlier journal, and most of those a rolling upgrade. Call it when all faults are drawn. */
void sim_swarm_upgrade(struct swarm *swarm);

#endif
