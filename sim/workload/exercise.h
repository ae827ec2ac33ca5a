/*
 * exercise.h - the last checks of mounts, after the run: the keys `exercise` and `unmount`.
 *
 * The exerciser sends one request at a time to two mounts, without a kernel's caches and without faults. So unlike
 * those of `calls`, each request has exactly one correct result.
 */
#ifndef DFS_SIM_WORKLOAD_EXERCISE_H
#define DFS_SIM_WORKLOAD_EXERCISE_H

#include "sim/workload/kernel.h"

/* Returns whether it has written files. */
bool sim_exercise_finish(struct sim_run *run, struct sim_kernel *const *kernels);

#endif
