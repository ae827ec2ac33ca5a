/*
 * health.h - the state of the cluster, for HEALTH and the status page.
 */
#ifndef DFS_CORE_META_ADMIN_HEALTH_H
#define DFS_CORE_META_ADMIN_HEALTH_H

#include "core/meta/server/server.h"

/* Lists and texts are in the arena, or valid until the next step. is_public: without paths and account names. */
void meta_health(const struct dfs_meta *meta, struct dfs_arena *arena, bool is_public,
                 struct dfs_m_health_done *ret_done);

/* Adds only what a standby knows too: metadata servers, etcd members and control hosts. */
void meta_health_add_control(const struct dfs_meta *meta, struct dfs_arena *arena, struct dfs_m_health_done *done);

#endif
