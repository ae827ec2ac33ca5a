/* probe.h - asks a daemon's health check. */
#ifndef DFS_APPS_COMMON_DAEMON_PROBE_H
#define DFS_APPS_COMMON_DAEMON_PROBE_H

#include "core/env/env.h"

/* Whether a GET of `path`, such as "/readyz", succeeds. It blocks for a few seconds at most. */
bool dfs_probe_http(struct dfs_addr addr, const char *path);

#endif
