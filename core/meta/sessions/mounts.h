/*
 * mounts.h - which mounts enforce ACLs.
 */
#ifndef DFS_CORE_META_SESSIONS_MOUNTS_H
#define DFS_CORE_META_SESSIONS_MOUNTS_H

#include "core/meta/server/conn.h"

/* The peer has opened or named the session of a mount. */
void meta_mounts_note(struct meta_peer *peer);

/* The mount has said in RENEW whether it enforces ACLs. One that does not is remembered for FEATURES, and logged. */
void meta_mounts_note_acls(struct dfs_meta *meta, struct meta_peer *peer, bool has_acls);

#endif
