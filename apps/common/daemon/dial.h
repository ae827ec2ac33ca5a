/* dial.h - tries out TCP addresses. It blocks, so it is not for a daemon's event loop. */
#ifndef DFS_APPS_COMMON_DAEMON_DIAL_H
#define DFS_APPS_COMMON_DAEMON_DIAL_H

#include "core/env/env.h"

#define DFS_DIAL_MAX 32
#define DFS_DIAL_NS (2 * DFS_SECONDS) /* long enough for one lost SYN */

/* Tries all at once, for at most DFS_DIAL_NS. Bit i of the result: addrs[i] accepts a connection. Nothing is sent. */
uint32_t dfs_dial_each(const struct dfs_addr *addrs, unsigned count);

enum dfs_dial_result { DFS_DIAL_UNTESTED, DFS_DIAL_ACCEPTED, DFS_DIAL_FAILED };

/*
 * Tries any number of addresses, as many at once as this process can open. Each has DFS_DIAL_NS, unless `until`
 * (monotonic) comes first. UNTESTED: this host had too little time or too few resources for it. Nothing is sent.
 */
void dfs_dial_many(const struct dfs_addr *addrs, size_t count, dfs_time_ns until, enum dfs_dial_result *ret_results);

/* Whether any server accepts a connection. `servers` is a valid list of HOST:PORT or of etcd URLs. Nothing is sent. */
bool dfs_dial_any(const char *servers);

/* Whether a server could listen there. Returns 0 or errno. */
int dfs_try_bind(const struct dfs_addr *addr);

#endif
