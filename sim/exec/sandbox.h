/*
 * sandbox.h - the real side of a run: FUSE mounts, and a program that uses them.
 *
 * The mounts are in a private mount namespace. The program runs in a PID namespace, whose first process is a
 * supervisor. When the simulator closes the sandbox or dies, the supervisor kills everything in that namespace, aborts
 * the mounts and removes their directories. This ensures cleanup, not security: the program keeps its user's rights.
 */
#ifndef DFS_SIM_EXEC_SANDBOX_H
#define DFS_SIM_EXEC_SANDBOX_H

#include "core/conf/text.h"

#include <limits.h>
#include <stdint.h>
#include <sys/types.h>

#define EXEC_MOUNTS_MAX 16

struct exec_sandbox {
    /* Set by the caller. */
    uint32_t mounts;
    uint64_t seed;
    bool writes_behind;
    bool diverts_output; /* the program's standard output goes to standard error */
    int errors;          /* replaces the program's standard error; -1: nothing does */

    char directory[PATH_MAX];     /* the same each time the sandbox is opened */
    int kernels[EXEC_MOUNTS_MAX]; /* /dev/fuse, nonblocking; the caller closes them after the sandbox */
    pid_t supervisor;
    int reports;     /* when readable, call exec_sandbox_read */
    bool has_exited; /* the program and all its descendants */
    int status;      /* of the program, as from wait(2) */
    int exec_error;  /* the errno if it could not be started */
};

/* Moves this process into the private mount namespace, and checks that FUSE is available. Call it once. */
bool exec_sandbox_prepare(struct dfs_why *ret_why);

/* Creates the mounts and starts the program. This process must not have other threads. */
bool exec_sandbox_open(struct exec_sandbox *sandbox, char *const *argv, struct dfs_why *ret_why);
void exec_sandbox_close(struct exec_sandbox *sandbox);

void exec_sandbox_read(struct exec_sandbox *sandbox);

/* Returns when all processes have SIGKILL pending. To exit, they still need replies to their requests. */
void exec_sandbox_kill(struct exec_sandbox *sandbox);

#endif
