/*
 * releases.h - which releases the servers run (core/wire/release.h). Nothing of this is journaled.
 */
#ifndef DFS_CORE_META_ACCESS_RELEASES_H
#define DFS_CORE_META_ACCESS_RELEASES_H

#include "core/meta/server/conn.h"

/* Sends KEYS_GET on a new connection to an auth server. */
void meta_releases_ask_auth(struct meta_peer *auth);

/* Fills the releases of a reply that already lists the metadata and auth servers. The lists are in the arena. */
void meta_releases_add_control(const struct dfs_meta *meta, struct dfs_arena *arena, struct dfs_m_health_done *done);
void meta_releases_add_data(const struct dfs_meta *meta, struct dfs_arena *arena, struct dfs_m_health_done *done);

#endif
