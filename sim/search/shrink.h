/*
 * shrink.h - finds the smallest scenario that still fails in the same way.
 *
 * It removes whole sections, faults and mixes from the scenario itself, and records the rest (record.h) if that keeps
 * the failure. Then it removes faults and operations as long as the run still fails (ddmin: halves,
 * quarters, down to single ones, at last pairs). It simplifies what is left (plainer.h), until nothing more helps or
 * the time is over. Losses that matter become faults if there are few. Each candidate runs in a process of its own,
 * with limits on events and time. The choice of candidates does not depend on how many run at once.
 */
#ifndef DFS_SIM_SEARCH_SHRINK_H
#define DFS_SIM_SEARCH_SHRINK_H

#include "sim/job/job.h"

/* Candidates at a time. */
#define SIM_SHRINK_WORKERS_MAX 64

/* Room for a description of a failure; an assertion's line is the longest. */
#define SIM_SHRINK_WAY_BYTES 512

struct sim_shrink {
    const struct sim_source *source;
    uint64_t seed;
    uint32_t workers;
    dfs_duration_ns time_ns; /* processor time, after which the smallest scenario so far is the result */
    const char *output;      /* a plain file, or a new one; written at the end. OUTPUT.record exists until then. */
    /* results */
    size_t faults_before, works_before;
    size_t faults_after, works_after;
    uint64_t runs;
    bool out_of_time;
    char verdict[16];
    char way[SIM_SHRINK_WAY_BYTES]; /* a checker, "expectation 0", an assertion, or the kind of a reason */
};

/* DFS_OK: the output was written. Otherwise *ret_why says what failed. IO: a file. BAD_CONFIG: the scenario cannot be
 * read. NOT_FOUND: the scenario does not fail, or no copy of it does; the record is then kept. */
enum dfs_status sim_shrink_run(struct sim_shrink *shrink, struct dfs_why *ret_why);

#endif
