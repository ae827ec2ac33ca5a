/*
 * evidence.h - collects the evidence for fitness.h: has peers probe each data server, and receives the reports on
 * their disks.
 */
#ifndef DFS_CORE_META_MEMBERS_EVIDENCE_H
#define DFS_CORE_META_MEMBERS_EVIDENCE_H

#include "core/meta/nodes/table.h"

/* A new incarnation begins without evidence, except that a restart does not repair a broken link. */
void meta_evidence_reset(struct dfs_meta *meta, struct meta_node *node);

/* Each heartbeat starts what is due, so only a server that is alive is probed. */
void meta_evidence_on_heartbeat(struct dfs_meta *meta, struct meta_node *node, uint32_t load);

/* A client could not store a block on `to`, which follows `from` (or NULL) in its chain. That proves nothing, but has
 * the link probed. */
void meta_evidence_on_complaint(const struct dfs_meta *meta, struct meta_node *from, struct meta_node *to);

/* It is not known yet whether peers reach this server. If so, a probe is started. */
bool meta_evidence_is_awaited(const struct dfs_meta *meta, const struct meta_node *node);

#endif
