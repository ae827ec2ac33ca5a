/*
 * reference.h - the scenario language for people: `dfs-sim schema --text`.
 *
 * Pages are made from the tables that read scenarios, so a new row shows by itself. Examples are written by hand
 * (reference_examples.c); a test runs each of them.
 */
#ifndef DFS_SIM_SCENARIO_REFERENCE_H
#define DFS_SIM_SCENARIO_REFERENCE_H

#include "core/conf/text.h"

/* A first scenario, with its "$schema" in dfs-scenario.schema.json (first.json). */
extern const char sim_first_json[];

/*
 * Adds the page of a topic, or all that a word means: keys, events, statuses and messages of that name. `word` NULL:
 * the list of topics. false: nothing has this name; *ret_why names the nearest.
 */
bool sim_reference_add(struct dfs_conf_text *text, const char *word, struct dfs_why *ret_why);

/* An element of the list "workload", "faults" or "expect", or the value of another key of a scenario. */
struct sim_example {
    const char *part;
    const char *text;
};

/* The end has a NULL part. */
extern const struct sim_example sim_examples[];

#endif
