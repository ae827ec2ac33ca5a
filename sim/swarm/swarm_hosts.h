/* swarm_hosts.h - as many hosts as replicas, each with every role, which fail in turn while clients write. */
#ifndef DFS_SIM_SWARM_SWARM_HOSTS_H
#define DFS_SIM_SWARM_SWARM_HOSTS_H

#include "sim/swarm/swarm_storm.h"

/* Shapes the cluster, and adds the faults. The caller adds the workload afterward. */
void sim_swarm_few_hosts(struct storm *storm);

#endif
