/*
 * paths.h - lists the possible transitions of the machines: (machine, state, event, next state), as core declares them,
 * with descriptions.
 *
 * `dfs-sim paths` prints them. coverage/paths compares them with those that runs and tests have taken.
 */
#ifndef DFS_SIM_REPORT_PATHS_H
#define DFS_SIM_REPORT_PATHS_H

#include "sim/scenario/transitions.h"

#include <jansson.h>

/* Returns a new list of machines: {"machine", "role", "who", "noticed_by", "states": [...],
 * "meanings": {state: sentence}, "paths": [[from, event, to], ...], "events": {event: {"kind", "reached_by",
 * "unreachable_in": [state, ...], "words"}}}, in the order of their declaration. `words` describe the event so that they fit after
 * "has never ..."; path_words.h has the rest. */
json_t *sim_paths_json(void);

/* Prints "auth  login" and below it one transition a line. */
void sim_paths_print(void);

#endif
