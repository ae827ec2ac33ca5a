/*
 * queue_room.h - keeps room in the quotas and on the disks for the changes that mounts with write-behind have queued.
 *
 * A write lease is granted only while the queues of all holders fit, and is recalled when they no longer do. Another
 * writer can take that room before the queue has drained. It does not wait for the holder, which may be silent for a
 * minute. Instead, queued changes may exceed a quota by a bounded amount.
 */
#ifndef DFS_CORE_META_SESSIONS_QUEUE_ROOM_H
#define DFS_CORE_META_SESSIONS_QUEUE_ROOM_H

#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/sessions.h"

/* Whether the session may get the write lease on this directory. */
bool meta_queue_has_room(const struct dfs_meta *meta, const struct meta_session *session,
                         const struct meta_folder *folder);

/* Call this when something is about to use more room. Recalls the write leases that lack it. */
void meta_queue_room_check(struct dfs_meta *meta);

/* Call this after a directory has moved, because its write leases may be below another quota now. */
void meta_queue_room_on_move(struct dfs_meta *meta);

/* The limits for a small new file in this directory (NULL: none), which are higher if it may have been queued. */
struct meta_limits meta_queue_limits(const struct dfs_meta *meta, const struct meta_folder *folder,
                                     struct meta_limits limits);

#endif
