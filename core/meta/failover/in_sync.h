/*
 * in_sync.h - the leader chooses the in-sync set (stream.h).
 *
 * The set has one standby, or two from five servers on. A spare replaces a member that is late, unfit or in the way of
 * a handover. The first set moves the journal out of etcd: no append is under way then, and the same compare-and-swap
 * makes all late ones fail. Only in a cluster of two does the leader continue alone.
 */
#ifndef DFS_CORE_META_FAILOVER_IN_SYNC_H
#define DFS_CORE_META_FAILOVER_IN_SYNC_H

#include "core/meta/failover/stream.h"

/* A member is replaced if it makes no progress for this long, and a spare does better. */
#define META_MEMBER_LATE_NS (250 * DFS_MILLISECONDS)

/* After meta_stream_settle, and before the next flight begins. Returns the next deadline. */
dfs_time_ns meta_in_sync_step(struct dfs_meta *meta);

/* Whether the leader's successor, if it has one, may claim the term, or has had its time to become a member. */
bool meta_in_sync_allows_release(const struct dfs_meta *meta);

/* Whether this standby, which may be NULL, keeps up with the stream. */
bool meta_follower_keeps_up(const struct dfs_meta *meta, const struct meta_follower *follower);

/* Of the leader's knowledge of a server. */
enum dfs_standby_role meta_in_sync_role(const struct dfs_meta *meta, const struct dfs_id *id);

/* How many standbys should be in sync, in a cluster of so many servers. */
uint32_t meta_in_sync_wanted(uint32_t servers);

/* Whether the leader may become the only member, in a cluster of so many servers. */
static inline bool meta_in_sync_allows_one(uint32_t servers)
{
    return servers > 0 && servers <= 2;
}

#endif
