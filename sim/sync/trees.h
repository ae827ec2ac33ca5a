/* trees.h - the scenario's key "trees": random tree commands beside the workload. README.md describes the parts. */
#ifndef DFS_SIM_SYNC_TREES_H
#define DFS_SIM_SYNC_TREES_H

#include "sim/world/state.h"

/* Adds its listeners. NULL: the scenario lacks the key. */
struct sim_trees *sim_trees_new(struct sim_run *run);
void sim_trees_free(struct sim_trees *self); /* after the world; accepts NULL */

#endif
