/*
 * upgrade.h - metadata servers of different releases that share a journal. Each reports the newest format it reads.
 */
#ifndef DFS_CORE_META_FAILOVER_UPGRADE_H
#define DFS_CORE_META_FAILOVER_UPGRADE_H

#include "core/meta/failover/servers.h"

/* A running server that could not read what this one would append as the leader; NULL: there is none. */
const struct meta_server *meta_upgrade_too_old(const struct dfs_meta *meta);

/* A listed server, running or not, that cannot read this release's format; NULL: there is none. */
const struct meta_server *meta_upgrade_awaited(const struct dfs_meta *meta);

#endif
