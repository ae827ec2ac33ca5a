/*
 * readers.h - until when other clients may have seen a file as it is now. New content is never dated before that
 * (content/dates.h).
 *
 * A client sees a directory with each request for a path in it, and for as long as it has a lease on it.
 */
#ifndef DFS_CORE_META_SESSIONS_READERS_H
#define DFS_CORE_META_SESSIONS_READERS_H

#include "core/meta/access/request.h"
#include "core/meta/state/namespace.h"

/* A request with this resolved target is about to be answered. */
void meta_readers_note_target(const struct dfs_meta *meta, meta_peer_name peer, const struct meta_target *target);

/* The last time at which another peer may have seen what is at `path`, under any of its names. */
dfs_wall_ns meta_readers_until(const struct dfs_meta *meta, meta_peer_name peer, uint64_t session,
                               struct dfs_text path);

#endif
