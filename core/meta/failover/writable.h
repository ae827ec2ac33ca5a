/* writable.h - whether the leader accepts changes, given the state of its disk and of the shared journal. */
#ifndef DFS_CORE_META_FAILOVER_WRITABLE_H
#define DFS_CORE_META_FAILOVER_WRITABLE_H

#include "core/meta/persist/space.h"

/* Why changes are blocked: a disk or etcd is full, files are damaged, or data servers have seen a newer journal.
 * NULL: they are accepted. */
const char *meta_no_changes_now(const struct dfs_meta *meta);
/* true: changes are blocked, or too many records await the disk. The request was then answered with UNAVAILABLE. */
bool meta_change_must_wait(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request);

#endif
