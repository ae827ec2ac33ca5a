/*
 * process.h - child processes of the simulator. A child is made by fork(): it continues with the memory of its parent,
 * so it may use everything that the parent built.
 * A child never outlives its parent: the kernel kills it, also when the parent was killed.
 */
#ifndef DFS_SIM_JOB_PROCESS_H
#define DFS_SIM_JOB_PROCESS_H

#include <sys/types.h>

/* As fork(), for children that end with their parent. */
pid_t sim_process_fork(void);

/*
 * Calls run(arg) in a child and waits for its end. Its result is the child's exit code; *ret_status is the status as
 * waitpid gives it. false: the system gives no process (errno).
 */
bool sim_process_call(int (*run)(void *arg), void *arg, int *ret_status);

/*
 * Starts a child that calls run(arg, out); the parent reads from *ret_in what the child writes to `out`. Both
 * descriptors close on exec. The child's id, for sim_process_wait; -1: the system gives no process or pipe (errno), and
 * nothing stays open.
 */
pid_t sim_process_start(int (*run)(void *arg, int out), void *arg, int *ret_in);

/* Waits for the end of a child, or of any child where `pid` is -1. The child's id; -1: there is none. */
pid_t sim_process_wait(pid_t pid, int *ret_status);

#endif
