/* stored_rank.h - reads an auth server's rank from its data directory, whether or not the server is running. */
#ifndef DFS_APPS_COMMON_STORED_RANK_H
#define DFS_APPS_COMMON_STORED_RANK_H

#include "apps/common/daemon/config.h"
#include "core/auth/rank.h"

/* A promoted server is the primary although its configuration has "follow". */
struct dfs_auth_rank dfs_stored_rank(const struct dfs_daemon_config *config);

/* The edition of its accounts and keys; 0: it is a secondary without a complete copy. */
uint64_t dfs_stored_edition(const struct dfs_daemon_config *config);

#endif
