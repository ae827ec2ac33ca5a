/*
 * drains.h - compares the replicas of a drained server with those that stay.
 *
 * A drain deletes nothing, but its completion tells the operator that the disk may be discarded. Each replica is
 * therefore compared once repair has replaced them all. One that cannot be read does not hold up the drain.
 *
 * If no replica that stays has its content, it may be the only right one, so repair copies it too. A trim and a move
 * follow the same rule: no content is given up before a replica that stays is known to have it.
 */
#ifndef DFS_CORE_META_COPIES_DRAINS_H
#define DFS_CORE_META_COPIES_DRAINS_H

#include "core/meta/server/server.h"
#include "core/meta/state/blockmap.h"

/* Never META_DRAINED_UNIQUE, which counts as compared. */
enum meta_drained meta_drained_state(const struct dfs_meta *meta, const struct meta_copy *copy);

#endif
