/*
 * repair.h - runs a drill on the sample until its repair has finished or stalled.
 *
 * Time in which blocks are being copied is stretched to the real amount of data. Time spent waiting is not.
 */
#ifndef DFS_SIM_DRILL_REPAIR_H
#define DFS_SIM_DRILL_REPAIR_H

#include "sim/drill/drill.h"

/* Chooses the target, and fills in all of the result but the outages. false: result->why says what prevented that. */
bool sim_drill_repair(const struct sim_drill_plan *plan, enum sim_drill_kind kind, struct sim_drill_result *result);

#endif
