/* swarm_erasure.h - seeds whose blocks are converted to shards, and sometimes back, beside the usual faults. */
#ifndef DFS_SIM_SWARM_SWARM_ERASURE_H
#define DFS_SIM_SWARM_SWARM_ERASURE_H

#include "sim/swarm/swarm_internal.h"

/* Call it after the workload is drawn, and before the faults: it enlarges the cluster. */
void sim_swarm_erasure(struct swarm *swarm);

/* Gives some of those seeds fast disks, and moves their data there. Call it after the hosts' own keys are drawn. */
void sim_swarm_fast_disks(struct swarm *swarm);
/* false: erasure coding has left too few servers or too little space to repair the blocks of a lost server. */
bool sim_swarm_can_rebuild(const struct swarm *swarm);

#endif
