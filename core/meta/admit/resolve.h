/*
 * resolve.h - turns a path that is relative to an entry (`at`) into a whole one, and finds paths in snapshots.
 */
#ifndef DFS_CORE_META_ADMIT_RESOLVE_H
#define DFS_CORE_META_ADMIT_RESOLVE_H

#include "core/meta/access/request.h"

/* Rewrites the target's fields; the new path is in the scratch arena. A file gets one of its names that the peer's
 * scope covers, if there is one. NOT_FOUND; NOT_A_FOLDER; TOO_LARGE. */
enum dfs_status meta_resolve(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_target *target);

/* The same for a target that may be in a snapshot. If it is, this fills in the request's view. */
enum dfs_status meta_resolve_past(struct dfs_meta *meta, struct meta_request *request);

/* Whether the target is to be changed, but its whole path leads into a snapshot. */
bool meta_target_is_read_only(const struct dfs_meta *meta, const struct meta_target *target);

#endif
