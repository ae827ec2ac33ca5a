/*
 * outage.h - runs a drill while clients read and write small files, and measures how long they go unserved.
 */
#ifndef DFS_SIM_DRILL_OUTAGE_H
#define DFS_SIM_DRILL_OUTAGE_H

#include "sim/drill/drill.h"

/* Acts on result->target, and fills in `reads` and `writes`. false: result->why says what prevented that. */
bool sim_drill_outage(const struct sim_drill_plan *plan, enum sim_drill_kind kind, struct sim_drill_result *result);

#endif
