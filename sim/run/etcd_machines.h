/* etcd_machines.h - reports that a run has kept etcd running although the machines of its majority were down. */
#ifndef DFS_SIM_RUN_ETCD_MACHINES_H
#define DFS_SIM_RUN_ETCD_MACHINES_H

#include "sim/world/state.h"

/* Does nothing if the scenario names no such machines, or has faults of the journal that can stop etcd. */
void sim_etcd_machines_listen(struct sim_run *run);

#endif
