/* fault.h - why the last call of this thread failed. As with errno, it is valid only right after a failure. */
#ifndef DFS_APPS_CLI_FAULT_H
#define DFS_APPS_CLI_FAULT_H

#include "apps/cli/cli.h"

/* Both return the status. The second takes it from errno, and says "WHAT: reason". */
enum dfs_status fault_set(enum dfs_status status, const char *format, ...) __attribute__((format(printf, 2, 3)));
enum dfs_status fault_errno(const char *what);

/* Prints "dfs: VERB PATH: STATUS: text" and returns the exit code. */
int fault_report(const char *verb, const char *path);

#endif
