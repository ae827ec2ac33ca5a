/*
 * bound.h - how long an operation may take while tolerated faults last.
 *
 * The bound is the time that the operation needs on this network and these disks, plus the waits with which dfs is
 * designed to notice each fault. It does not allow for a queue of other operations.
 */
#ifndef DFS_SIM_NEMESIS_BOUND_H
#define DFS_SIM_NEMESIS_BOUND_H

#include "sim/world/state.h"

/* What an operation depends on beside the leader, as bits. */
enum sim_needs { SIM_NEEDS_READ = 1, SIM_NEEDS_WRITE = 2, SIM_NEEDS_LOGIN = 4, SIM_NEEDS_LEASE = 8 };

/* For an operation on so many bytes, with the faults that were in force at any time from `since` (the world's). */
dfs_duration_ns sim_bound(const struct sim_run *run, unsigned needs, uint64_t bytes, dfs_time_ns since);

#endif
