/* step.h - runs a part of a command in a child process, because most parts give up root's privileges. */
#ifndef DFS_APPS_CLI_HOST_STEP_H
#define DFS_APPS_CLI_HOST_STEP_H

#include <jansson.h>

#include "core/base/status.h"

/* Returns the status of run(ctx), which prints its own errors. Its standard output is not shown. With `ret_output`,
 * the caller gets it as JSON, or NULL, and releases it. No other thread may be running. */
enum dfs_status host_step(enum dfs_status (*run)(void *ctx), void *ctx, json_t **ret_output);

/* The same for a command of dfs. `words` are its name and arguments, and end with NULL. */
enum dfs_status host_step_command(const char *const words[], json_t **ret_output);

#endif
