/*
 * placement.h - chooses the servers for a block.
 *
 * The search goes clockwise from the hash of the block's id over distinct servers. Replicas are spread over as many
 * zones as possible, then over as many hosts, and then disks. Pure: the answer depends only on the arguments. Servers are reached
 * through the KeyRing alone.
 */
#ifndef DFS_CORE_META_NODES_PLACEMENT_H
#define DFS_CORE_META_NODES_PLACEMENT_H

#include "core/meta/nodes/keyring.h"
#include "core/meta/nodes/room.h"

#define DFS_PLACEMENT_HOLDERS_MAX 64

/* Which servers may take a copy, and which have one already. */
struct dfs_placement_rule {
    void *ctx;
    /* Is this member to be asked? (ACTIVE, not fenced, room left, not excluded) */
    bool (*eligible)(void *ctx, uint16_t index);
    /* Servers that hold the block already: never chosen again, and their zones and hosts count as used. */
    const uint16_t *holders;
    uint32_t holders_count;         /* at most DFS_PLACEMENT_HOLDERS_MAX */
    const struct meta_rooms *rooms; /* for the servers' fitness; NULL: all are fit */
    bool wants_fast;          /* which storage class is preferred among servers with the same gain; it needs `rooms` */
    const uint16_t *on_trial; /* a slow server that counts as fit this time, or NULL */
};

/* What a replica adds to the other replicas of its block, as bits. A higher number is better. */
#define DFS_GAINS_DISK 1u
#define DFS_GAINS_HOST 2u
#define DFS_GAINS_ZONE 4u
#define DFS_GAINS_ALL 7u

/* The gain of a replica on `node` beside those on `nodes`. If `node` is among them, it is compared with the rest. */
unsigned dfs_placement_gain(const struct dfs_keyring *ring, const uint16_t *nodes, uint32_t count, uint16_t node);

/* Counts the failure domains of a few servers. O(count^2). */
struct dfs_domains dfs_placement_domains(const struct dfs_keyring *ring, const uint16_t *nodes, uint32_t count);

/* Where the search for a block begins. */
uint64_t dfs_placement_hash(const struct dfs_id *file, uint32_t block_index, uint32_t generation);

/*
 * Fills ret_nodes with up to `count` distinct eligible servers (the first is the primary) and returns how many it
 * found. Each has the highest gain that is left, is of the preferred class if possible, and among equals comes first in
 * the search. Fewer than `count`: there
 * are not enough eligible servers; the caller decides whether that is enough and may retry after the next change of
 * membership.
 *
 * A slow server is chosen only if it gains more than any fit one, and an unfit one only if there is no other.
 */
uint32_t dfs_placement_choose(const struct dfs_keyring *ring, uint64_t hash, uint32_t count,
                              const struct dfs_placement_rule *rule, uint16_t ret_nodes[DFS_REPLICAS_MAX]);

#endif
