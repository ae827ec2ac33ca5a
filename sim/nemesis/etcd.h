/* etcd.h - counts the journal as affected by a fault while most members of etcd are down with their hosts. */
#ifndef DFS_SIM_NEMESIS_ETCD_H
#define DFS_SIM_NEMESIS_ETCD_H

#include "sim/world/state.h"

void sim_etcd_listen(struct sim_run *run);

#endif
