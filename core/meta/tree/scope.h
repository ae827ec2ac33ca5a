/*
 * scope.h - what a client's scope allows on paths, and on inodes, which may have several names. Nothing here replies.
 */
#ifndef DFS_CORE_META_TREE_SCOPE_H
#define DFS_CORE_META_TREE_SCOPE_H

#include "core/meta/server/conn.h"
#include "core/meta/state/namespace.h"

/* `modes`: all that are needed, such as "rw". */
bool meta_scope_allows(const struct meta_peer *peer, const char *modes, struct dfs_text path);

/* A name of the version on which the peer has all these modes; NULL: there is none. The version must have a path. Hard
 * links also lead to the versions that were replaced since they exist, which their users may still have open. */
const struct meta_path *meta_claims_name(const struct dfs_meta *meta, const struct meta_peer *peer, const char *modes,
                                         const struct meta_version *version);

/* Whether there is such a name for one mode. */
bool meta_claims_cover(const struct dfs_meta *meta, const struct meta_peer *peer, char mode,
                       const struct meta_version *version);

/* Why the peer may not move a file or directory between two paths that it may write, or NULL. The refusal is counted,
 * and the caller answers it with DENIED. */
const char *meta_claims_forbid_move(struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text path,
                                    struct dfs_text to_path, bool is_directory);

#endif
