/*
 * probes.h - one operation through each interface, which must succeed within its bound (sim/nemesis/bound.h).
 *
 * All functions but the last run the world. They record the first failure on the console.
 */
#ifndef DFS_SIM_OPERATOR_PROBES_H
#define DFS_SIM_OPERATOR_PROBES_H

#include "sim/operator/program.h"

#define SIM_PROBES_FILES_MAX 200

struct sim_probes {
    struct sim_console *console; /* logged in as the administrator */
    struct sim_console newcomer;
    struct sim_program mounts[2]; /* the first holds a lock that the second wants */
    uint64_t held;                /* the handle with that lock; 0: none */
    uint64_t reading;             /* the handle of the second mount for that file; 0: none */
    uint64_t stamp;               /* the content of the locked file */
    uint64_t draws;
    bool are_timed;
    bool has_bucket;
    bool has_put;                              /* in progress, on the console */
    dfs_time_ns since;                         /* faults from then on count for the bounds; in the world's time */
    struct dfs_id files[SIM_PROBES_FILES_MAX]; /* that were within reach at that time */
    uint32_t files_count;
    uint64_t count; /* of timed operations */
};

/* Adds two mounts to the probes. */
void sim_probes_mount(struct sim_probes *self);

/* Call this before a fault: it notes the files, takes the lock, and starts a PUT for the fault to interrupt. */
void sim_probes_prepare(struct sim_probes *self, bool starts_put);

/* Runs all probes, in a random order. */
void sim_probes_run(struct sim_probes *self);

/* The mount with the lock crashes or hangs. The others must get its file and its lock in time. */
void sim_probes_lose_mount(struct sim_probes *self);

/* The hosts of the probes, for a partition. Returns their number. */
size_t sim_probes_hosts(const struct sim_probes *self, struct sim_host *ret_hosts[static 4]);

void sim_probes_close(struct sim_probes *self); /* after the world */

#endif
