/*
 * coverage.h - counts the transitions of the machines: (machine, from, why, to), how often and in how many runs.
 *
 * `dfs-sim sweep --coverage FILE` writes them as JSON, one path a line, sorted; coverage/paths makes the report of them.
 */
#ifndef DFS_SIM_RUN_COVERAGE_H
#define DFS_SIM_RUN_COVERAGE_H

#include "core/env/env.h"

#include <jansson.h>
#include <stdint.h>
#include <stdio.h>

/* A mark is counted as the only transition of its name in this machine, so that all lines of a file have one form. */
#define SIM_COVERAGE_MARKS "mark"
#define SIM_COVERAGE_NO_STATE "-"

struct sim_coverage;

struct sim_coverage *sim_coverage_new(void);
void sim_coverage_free(struct sim_coverage *coverage);
void sim_coverage_add(struct sim_coverage *coverage, const char *machine, const char *from, const char *why,
                      const char *to, uint64_t count);

/* The first returns a list of [machine, from, why, to, count]. The second adds such a list of one run; false: it has
 * another form. `repeat` is the command that repeats the run; it is copied. Each transition keeps the command with the
 * lowest seed, so that the order in which runs end does not matter. */
json_t *sim_coverage_json(const struct sim_coverage *coverage);
bool sim_coverage_merge(struct sim_coverage *coverage, const json_t *list, uint64_t seed, const char *repeat);

/* Writes one object a line. false: writing failed. */
bool sim_coverage_write(const struct sim_coverage *coverage, FILE *file);

#endif
