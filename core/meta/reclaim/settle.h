/*
 * settle.h - notices when the usage shows what has expired. A round that began earlier would free the same space twice.
 *
 * Sessions must report that they do not pin the versions, and the journal must be synced. For disks, the data servers
 * must then delete the replicas and send a heartbeat. What they have yet to free in packs is garbage by then
 * (copies/garbage.h).
 */
#ifndef DFS_CORE_META_RECLAIM_SETTLE_H
#define DFS_CORE_META_RECLAIM_SETTLE_H

#include "core/meta/server/server.h"

/* Returns whether something has yet to settle. */
bool meta_settle_step(struct dfs_meta *meta);

#endif
