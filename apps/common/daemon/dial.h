/* dial.h - tries out TCP addresses. It blocks, so it is for a rehearsal's child. */
#ifndef DFS_APPS_COMMON_DAEMON_DIAL_H
#define DFS_APPS_COMMON_DAEMON_DIAL_H

#include "core/env/env.h"

/* Whether any server accepts a connection. `servers` is a valid list of HOST:PORT or of etcd URLs. Nothing is sent. */
bool dfs_dial_any(const char *servers);

/* Whether a server could listen there. Returns 0 or errno. */
int dfs_try_bind(const struct dfs_addr *addr);

#endif
