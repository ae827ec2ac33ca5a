/*
 * evidence.h - collects the evidence for fitness.h: has peers probe each data server, and receives the reports on
 * their disks.
 */
#ifndef DFS_CORE_META_MEMBERS_EVIDENCE_H
#define DFS_CORE_META_MEMBERS_EVIDENCE_H

#include "core/meta/nodes/table.h"

/* A new incarnation begins without evidence. */
void meta_evidence_reset(struct dfs_meta *meta, struct meta_node *node);

/* Each heartbeat starts what is due, so only a server that is alive is probed. */
void meta_evidence_on_heartbeat(struct dfs_meta *meta, struct meta_node *node, uint32_t load);

/* A client could not store a block there. That proves nothing, but brings the next probe forward. */
void meta_evidence_on_complaint(const struct dfs_meta *meta, struct meta_node *node);

#endif
