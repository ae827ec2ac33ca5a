/*
 * fitness.h - judges a data server by evidence other than its heartbeats: whether its peers reach it, and whether its
 * disk works.
 *
 * The verdict steers placement, reads and reports. It evicts nobody and deletes nothing, and it ends with its evidence.
 * Evidence comes only from servers, and is not journaled. All times are fair.
 */
#ifndef DFS_CORE_META_MEMBERS_FITNESS_H
#define DFS_CORE_META_MEMBERS_FITNESS_H

#include "core/meta/nodes/table.h"

/* What a server is slow at. */
enum meta_slowness { META_SLOW_NOT, META_SLOW_DISK, META_SLOW_WRITES, META_SLOW_ANSWERS };

/* A data server's response time; 0: unknown. */
dfs_duration_ns meta_node_answer(const struct dfs_meta *meta, const struct meta_node *node);

/* A server is slow only in comparison with the others. In a busy cluster any server may fall
 * behind, so there it must stay behind although placement avoids it. O(data servers) if it may be slow. */
enum meta_slowness meta_node_slowness(const struct dfs_meta *meta, const struct meta_node *node);

/* It is blamed for broken links, in either direction. */
bool meta_node_is_unreachable(const struct meta_node *node);
bool meta_node_fails_reads(const struct meta_node *node);
bool meta_node_hangs(const struct meta_node *node);

/* It lags while it serves many reads. Placement avoids it, but it is not called slow. */
bool meta_node_is_overloaded(const struct dfs_meta *meta, const struct meta_node *node);

/* It is neither unfit nor slow. */
bool meta_node_is_healthy(const struct dfs_meta *meta, const struct meta_node *node);

/* Updates meta_room.fitness, in which a server is slow as soon as it falls behind. */
void meta_node_judge(struct dfs_meta *meta, struct meta_node *node);

/* A server that stays unreachable or hung for `maintenance` is written off until it works again: like those of a
 * drained server, its replicas no longer count. Returns whether that has changed. */
bool meta_node_update_write_off(struct dfs_meta *meta, struct meta_node *node);

#endif
