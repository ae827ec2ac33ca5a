/*
 * others.h - machines that do not belong to the scenario's cluster: the one on which an operator types commands, and a
 * server of another cluster.
 *
 * They are made when a fault needs them. Their nodes have no role, so they do not count as hosts of the scenario.
 */
#ifndef DFS_SIM_WORLD_OTHERS_H
#define DFS_SIM_WORLD_OTHERS_H

#include "sim/world/cluster.h"

/* The address of a server of another cluster. It answers no datagrams, and the cluster's CA has not signed its
 * certificate. */
const struct dfs_addr *sim_others_stranger(struct sim_cluster *cluster);

/* An address that no host has. */
struct dfs_addr sim_others_nowhere(void);

/* Sends what `dfs node drain` or `dfs node undrain` would, from the operator's machine. Repeats it until metadata has
 * answered. */
void sim_others_drain(struct sim_cluster *cluster, uint32_t data, bool on);

/* The same for `dfs rebalance`. */
void sim_others_rebalance(struct sim_cluster *cluster);

void sim_others_free(struct sim_cluster *cluster); /* after the world */

#endif
