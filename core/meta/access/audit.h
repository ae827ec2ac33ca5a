/*
 * audit.h - the audit log.
 */
#ifndef DFS_CORE_META_ACCESS_AUDIT_H
#define DFS_CORE_META_ACCESS_AUDIT_H

#include "core/meta/server/conn.h"

/* Logs what the client has done, with its user and address. `object` need not be terminated. */
void meta_audit(struct dfs_meta *meta, const struct meta_peer *peer, const char *what, const char *object,
                size_t object_bytes);
void meta_audit_node(struct dfs_meta *meta, const struct meta_peer *peer, const char *what, const struct dfs_id *node);

#endif
