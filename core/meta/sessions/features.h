/*
 * features.h - what older programs cannot read: features for clients, and the journal format for standbys.
 */
#ifndef DFS_CORE_META_SESSIONS_FEATURES_H
#define DFS_CORE_META_SESSIONS_FEATURES_H

#include "core/meta/server/conn.h"

/* Remembers a client that has logged in, if it cannot read sliced files. */
void meta_features_note_client(struct dfs_meta *meta, const struct meta_peer *peer);

/* Remembers a mount that does not enforce ACLs. */
void meta_features_note_mount(struct dfs_meta *meta, const struct meta_peer *peer);

#endif
