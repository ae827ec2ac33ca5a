/*
 * recheck.h - carries disputes over a restart or failover, so that the status keeps failing. It needs format 7.
 *
 * The journal lists up to META_DISPUTED_MAX disputed blocks. A listed block that has no dispute is compared, and leaves
 * the list if its replicas agree while no server is down.
 */
#ifndef DFS_CORE_META_COPIES_RECHECK_H
#define DFS_CORE_META_COPIES_RECHECK_H

#include "core/meta/copies/disputes.h"

void meta_recheck_step(struct dfs_meta *meta);
dfs_time_ns meta_recheck_deadline(const struct dfs_meta *meta); /* fair */

#endif
