/* collect.h - has data servers free their garbage (copies/garbage.h) when its space is needed. */
#ifndef DFS_CORE_META_RECLAIM_COLLECT_H
#define DFS_CORE_META_RECLAIM_COLLECT_H

#include "core/meta/server/server.h"

/* It needs no timer, because heartbeats wake the leader. */
void meta_collect_step(struct dfs_meta *meta);

#endif
