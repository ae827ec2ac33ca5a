/*
 * deadline.h - ends the process when a call that cannot be interrupted, such as a name lookup, outlasts a deadline.
 */
#ifndef DFS_APPS_COMMON_OS_DEADLINE_H
#define DFS_APPS_COMMON_OS_DEADLINE_H

#include "net_real/real.h"

/* At `deadline` (mono), writes `line` to standard error and exits with `code`, without flushing any stream. The caller
 * keeps `line`. Uses SIGALRM, so there is one deadline at a time. */
void dfs_deadline_set(dfs_time_ns deadline, const char *line, int code);
void dfs_deadline_clear(void);

#endif
