/* report.h - prints results for people, from the object of `run --json`. */
#ifndef DFS_SIM_REPORT_REPORT_H
#define DFS_SIM_REPORT_REPORT_H

#include "sim/run/run.h"

/* Returns SIM_VERDICT_COUNT when there is none. */
enum sim_verdict_kind sim_result_verdict(const json_t *result);

/* Returns the operations of `run --json`, a new reference: for each kind how many had which status, and how long their
 * clients waited. */
json_t *sim_operations_json(const struct sim_ledger *ledger);

/* Prints a line for each kind of these operations that was asked: "put p50 12.3 ms, p99 40.0 ms, longest 1.250 s;
 * failed: 3 TIMEOUT". `head` stands before the first line, and the others are indented by its length. */
void sim_report_times(FILE *out, const char *head, const json_t *operations);

/* Prints a line for each checker that the scenario turned off, with its reason. */
void sim_report_without(FILE *out, const char *head, const json_t *without);

/* The result as the object of `run --json`; a new reference. */
json_t *sim_run_json(const struct sim_run *run);

/* The result's `notes`, and how to print them, one per line after `head`. */
json_t *sim_notes_json(const struct sim_run *run);
void sim_report_faults(FILE *out, const char *head, const json_t *result);
void sim_report_notes(FILE *out, const char *head, const json_t *result);

/* JSON Schema of results (result.schema.json). */
extern const char sim_result_schema_json[];

/* Prints the report of one run. If it did not pass, `repeat` follows: the command that repeats it. */
void sim_report_run(FILE *out, const json_t *result, const char *repeat);

/* Prints a seed of a sweep that did not pass. */
void sim_report_failure(FILE *out, const json_t *result, const char *repeat);

/* Formats a number as "1,234,567". */
#define SIM_GROUPED_BYTES 32
const char *sim_grouped(uint64_t value, char text[SIM_GROUPED_BYTES]);

#endif
