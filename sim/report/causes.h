/*
 * causes.h - groups the runs of a sweep that failed for the same reason.
 *
 * Two runs fail in the same way if their verdicts are equal, and the first checker that reported, else the first failed
 * expectation, else the kind of the reason.
 */
#ifndef DFS_SIM_REPORT_CAUSES_H
#define DFS_SIM_REPORT_CAUSES_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#define SIM_CAUSE_BYTES 1024

/* Writes how a run fails, from the object of `run --json`, such as "acked_data" or "expectation 0". */
void sim_cause_of(const json_t *result, char *text, size_t room);

/* Runs of one scenario that failed in the same way. */
struct sim_cause {
    const char *file; /* not owned */
    char verdict[32];
    char text[SIM_CAUSE_BYTES];
    uint64_t seed; /* the first of them */
    uint64_t count;
    json_t *result; /* of the first */
};

/* Zeroed, it has none. They are in the order in which they were found. */
struct sim_causes {
    struct sim_cause *all;
    size_t count;
    size_t room;
};

void sim_causes_close(struct sim_causes *causes);

/* Counts a run that did not pass. Returns its cause, valid until the next call. Its count is 1 if it is new. */
const struct sim_cause *sim_causes_add(struct sim_causes *causes, const char *file, uint64_t seed, json_t *result);

/* Sorts them: the one with most runs first. */
void sim_causes_sort(struct sim_causes *causes);

#endif
