/*
 * scope.h - what a client's scope allows on paths, and on inodes, which may have several names. Nothing here replies.
 */
#ifndef DFS_CORE_META_TREE_SCOPE_H
#define DFS_CORE_META_TREE_SCOPE_H

#include "core/meta/server/conn.h"
#include "core/meta/state/namespace.h"
#include "core/meta/tree/clone.h"

/* `modes`: all that are needed, such as "rw". */
bool meta_scope_allows(const struct meta_peer *peer, const char *modes, struct dfs_text path);

/* A name of the version on which the peer has all these modes; NULL: there is none. The version must have a path. Hard
 * links also lead to the versions that were replaced since the inode last got a name, which may still be being read. */
const struct meta_path *meta_claims_name(const struct dfs_meta *meta, const struct meta_peer *peer, const char *modes,
                                         const struct meta_version *version);

/* Whether there is such a name for one mode. */
bool meta_claims_cover(const struct dfs_meta *meta, const struct meta_peer *peer, char mode,
                       const struct meta_version *version);

/* A file that has lost one of several names can still be read by those who may read its clone in the trash, just as if
 * it had had no other names. meta_claims_name includes that. A clone that was restored may have clones in turn.
 * This lists those that the peer may read, beginning with one, and those that lead to them. Returns their number, which
 * is 0 if the peer may read the version's own path. */
uint32_t meta_claims_clones(const struct dfs_meta *meta, const struct meta_peer *peer,
                            const struct meta_version *version,
                            const struct meta_version *ret_clones[META_CLONES_FOUND_MAX]);

/* Whether a client may read the path of the alias, but not that of the version. A session without a connection counts,
 * because its scope is unknown. */
bool meta_sessions_need_alias(const struct dfs_meta *meta, const struct meta_version *version,
                              const struct meta_version *alias);

/* Whether bytes of `old` may become the content of `inode` (NULL: a new one) without becoming readable to the peer. */
bool meta_claims_may_reuse(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *old,
                           const struct meta_version *inode);

#endif
