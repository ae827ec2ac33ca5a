/*
 * features.h - what the simulator knows of each feature of the product: the machines and marks that cover it, whether a
 * scenario asks for it, and whether a run has used it.
 *
 * The table does not compile without a row for each bit of DFS_FEATURES_ALL. test_features.c checks each row: its
 * machines exist, the swarm draws it, and the result of a run that uses it says so.
 */
#ifndef DFS_SIM_REPORT_FEATURES_H
#define DFS_SIM_REPORT_FEATURES_H

#include "sim/scenario/scenario.h"

#include <stdio.h>

struct sim_feature {
    const char *name; /* as in `dfs features`, if that lists it */
    bool (*is_asked_for)(const struct sim_scenario *scenario);
    const char *marks[4];    /* it was in effect if the run has reached one of these; ends with NULL */
    const char *machines[3]; /* that exist only for it; ends with NULL */
};

/* The last entry has a NULL name. */
extern const struct sim_feature sim_features[];

/* Prints the line of a result that names the features which were in effect. */
void sim_features_print(FILE *out, const json_t *result);

#endif
