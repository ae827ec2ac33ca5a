/* step.h - runs a part of a command in a child process, because most parts give up root's privileges. */
#ifndef DFS_APPS_CLI_HOST_STEP_H
#define DFS_APPS_CLI_HOST_STEP_H

#include "core/base/status.h"

/* Returns the status of run(ctx), which prints its own errors. Its changes to memory are lost, so the caller draws
 * passwords and IDs beforehand. No other thread may be running. */
enum dfs_status host_step(enum dfs_status (*run)(void *ctx), void *ctx);

#endif
