/*
 * duplicate.h - tells a restarted data server from a second process with its identity, as on a cloned host.
 *
 * If a new process joins while the old one seems to be connected, the old one is sent a message. If it replies, it
 * keeps the identity. A host that has rebooted resets that connection, so its server joins after one round trip.
 */
#ifndef DFS_CORE_META_MEMBERS_DUPLICATE_H
#define DFS_CORE_META_MEMBERS_DUPLICATE_H

#include "core/meta/nodes/table.h"

enum meta_duplicate_verdict { META_DUPLICATE_NO, META_DUPLICATE_YES, META_DUPLICATE_PARKED };

/* For the handler of a JOIN that would otherwise be admitted. */
enum meta_duplicate_verdict meta_duplicate_test(struct dfs_meta *meta, struct meta_node *node,
                                                const struct meta_peer *peer, uint32_t request,
                                                const struct dfs_m_join *join);

/* The address of a duplicate that was refused recently; NULL: none. */
const struct dfs_addr *meta_duplicate_recent(const struct dfs_meta *meta, const struct meta_node *node);

#endif
