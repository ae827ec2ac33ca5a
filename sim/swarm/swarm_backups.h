/* swarm_backups.h - seeds in which an operator takes backups, or restores one after another. */
#ifndef DFS_SIM_SWARM_SWARM_BACKUPS_H
#define DFS_SIM_SWARM_SWARM_BACKUPS_H

#include "sim/swarm/swarm_internal.h"

/* Draws the workload and the faults. */
void sim_swarm_backups(struct swarm *swarm);

/* May add regular backups that outlast trash_keep. Call it when the workload is drawn. */
void sim_swarm_regular_backups(struct swarm *swarm);

#endif
