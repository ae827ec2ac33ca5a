/* annotate.h - prints a failing seed as a GitHub annotation. GitHub shows it beside the line of the scenario's file. */
#ifndef DFS_SIM_REPORT_ANNOTATE_H
#define DFS_SIM_REPORT_ANNOTATE_H

#include "sim/scenario/scenario.h"

#include <jansson.h>
#include <stdint.h>
#include <stdio.h>

/* Tells whether the program runs in a job of GitHub Actions. */
bool sim_annotate_wanted(void);

/* Returns the line of the scenario's file (from 1) where the failure is shown. That is the line of the last event
 * before the first violation (sim_run.line). Without one, it is that of the first failed expectation, then the one that
 * the reason names, then 1. `scenario` may be NULL if there is no file. */
uint32_t sim_annotate_line(const json_t *result, const struct sim_scenario *scenario);

/* GitHub shows this many annotations of a step, and drops the others. */
#define SIM_ANNOTATIONS_MAX 10

/* Prints an annotation about a file that cannot be run. `line` may be 0. */
void sim_annotate_mistake(FILE *stream, const char *file, uint32_t line, const char *message);

/* Prints that there are more failures or mistakes than annotations. */
void sim_annotate_more(FILE *stream, size_t count, const char *what);

/* Prints one line in the format of GitHub. `file` may be NULL; `line` counts from 1. */
void sim_annotate(FILE *stream, const char *file, uint32_t line, const json_t *result, const char *repeat);

#endif
