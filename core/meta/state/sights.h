/*
 * sights.h - when clients have last read the names or attributes in each directory. In memory only.
 *
 * The table has a fixed size. Directories that share a slot count as read together, so a time may be too late, but is
 * never too early.
 */
#ifndef DFS_CORE_META_STATE_SIGHTS_H
#define DFS_CORE_META_STATE_SIGHTS_H

#include "core/base/time.h"

#include <stdint.h>

#define META_SIGHTS 8192

struct meta_sight {
    uint64_t peer;        /* the last reader; 0: unknown */
    dfs_time_ns at;       /* mono */
    dfs_time_ns other_at; /* mono: of any reader but `peer` */
};

/* Begin with zeros. */
struct meta_sights {
    struct meta_sight directories[META_SIGHTS];
    struct meta_sight trees[META_SIGHTS / 8]; /* recursive listings and snapshots, by their top directory */
};

struct meta_sight *meta_sights_slot(struct meta_sights *sights, uint64_t folder, bool is_tree);

/* Calls need not be in the order of their times. */
void meta_sight_add(struct meta_sight *sight, uint64_t peer, dfs_time_ns at);

/* The last time of another reader; 0: never. */
static inline dfs_time_ns meta_sight_of_others(const struct meta_sight *sight, uint64_t peer)
{
    return sight->peer == peer ? sight->other_at : sight->at;
}

#endif
