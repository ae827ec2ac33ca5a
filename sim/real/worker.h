/*
 * worker.h - a process that makes the system calls of one program, so that dfs-sim never blocks on a mount.
 *
 * A thread would not do: each command that dfs-sim forks would inherit the open file, and commit it by closing it.
 */
#ifndef DFS_SIM_REAL_WORKER_H
#define DFS_SIM_REAL_WORKER_H

#include "core/base/time.h"

#include <stddef.h>
#include <sys/types.h>

struct sim_call;

struct sim_real_worker {
    pid_t pid;
    int socket;
    struct sim_call *call; /* in progress; NULL: none */
};

/* The paths of calls are relative to `root`. If the process cannot start or dies, calls fail with DFS_INTERNAL. */
void sim_real_worker_start(struct sim_real_worker *worker, const char *root);
void sim_real_worker_stop(struct sim_real_worker *worker);

/* Starts a call of the kinds that programs make. A worker has one open file, which READ and LOCK cover entirely. */
void sim_real_worker_call(struct sim_real_worker *worker, struct sim_call *call);

/* Waits up to `limit` for calls to return, and runs their `done`. Unused workers must be zeroed or stopped. */
void sim_real_workers_wait(struct sim_real_worker *workers, size_t count, dfs_duration_ns limit);

#endif
