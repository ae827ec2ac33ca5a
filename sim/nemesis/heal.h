/*
 * heal.h - the end of all faults, after which a run is judged without the excuses that faults and short runs need.
 *
 * Healing hides no loss: a data server that failed permanently returns with an empty disk.
 */
#ifndef DFS_SIM_NEMESIS_HEAL_H
#define DFS_SIM_NEMESIS_HEAL_H

#include "sim/world/state.h"

/* Ends the faults that have no end, and replaces the disks that have failed. A restored backup stays in use. */
void sim_heal(struct sim_run *run);

bool sim_is_healed(const struct sim_run *run);

/* Returns `applies` unless the cluster is healed, and records the exemption `rest.unhealed` if so. */
bool sim_unless_healed(const struct sim_run *run, bool applies);

#endif
