/* mirror.h - the scenario's key "mirror": periodic copies of one directory to a local disk, and their lag. */
#ifndef DFS_SIM_SYNC_MIRROR_H
#define DFS_SIM_SYNC_MIRROR_H

#include "sim/world/state.h"

/* Adds its listeners. NULL: the scenario lacks the key. */
struct sim_mirror *sim_mirror_new(struct sim_run *run);
void sim_mirror_free(struct sim_mirror *self); /* after the world; accepts NULL */

/* The lag is the age of the snapshot in the newest complete copy. Times are those of the scenario. */
struct sim_mirror_lag {
    dfs_duration_ns lag_ns;
    dfs_time_ns at;
    bool has_copy;  /* at that time */
    uint64_t bytes; /* that all complete runs have transferred */
};

/* The greatest lag in this period, as far as it lies within the scenario's duration. */
struct sim_mirror_lag sim_mirror_lag(const struct sim_mirror *self, dfs_time_ns from, dfs_time_ns to);

#endif
