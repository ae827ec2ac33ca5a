/*
 * stripe.h - which form of a block repair maintains, and where its shards belong. Pure.
 *
 * Nothing records the form. Repair keeps replicas that are complete, and otherwise the shards while four are left. If
 * both forms are incomplete, it works on both. A conversion adds its goal to that; only conversions.h removes a form.
 *
 * A shard goes to the zone, and then the host, with the fewest others of its block, and then avoids fast disks. The
 * *limit* is one on a server and two in a host or zone, unless the cluster has only one. Conversions and drains obey
 * it. Repair may exceed it for hosts and zones, because that still restores the tolerance of two disks; spreading
 * corrects it later.
 */
#ifndef DFS_CORE_META_COPIES_STRIPE_H
#define DFS_CORE_META_COPIES_STRIPE_H

#include "core/meta/copies/repair.h"

/* Six shards are as safe as so many replicas. */
#define META_STRIPE_REPLICAS (DFS_SHARDS_PARITY + 1)

/* Brings the stripe's figures up to date. */
void meta_stripe_refresh(const struct meta_repair *repair, struct meta_stripe *stripe);

/* How many copies of a block or shard repair maintains. 0: that form is left as it is. */
static inline uint32_t meta_block_wanted(const struct meta_blockmap *map, meta_block_no number)
{
    const struct meta_stripe *stripe = meta_stripe_of(map, number);

    if (stripe != NULL && stripe->block != number)
        return stripe->wants_shards;
    return stripe == NULL || stripe->wants_replicas ? meta_blockmap_block(map, number)->file->copies_wanted : 0;
}

/* The servers of some shards of one block. */
struct meta_spread {
    uint32_t count;
    uint16_t nodes[META_COPIES_EXAMINED_MAX];
};

static inline void meta_spread_add(struct meta_spread *spread, uint16_t node)
{
    if (spread->count < META_COPIES_EXAMINED_MAX)
        spread->nodes[spread->count++] = node;
}

/* Where the other shards of its block stay, or are being sent. */
struct meta_spread meta_shard_siblings(const struct meta_repair *repair, meta_block_no shard);

/* Orders the places for one more shard; lower is better. */
uint32_t meta_spread_cost(const struct meta_repair *repair, const struct meta_spread *spread, uint16_t node);
/* Whether one more shard on this server is within the limit. */
bool meta_spread_allows(const struct meta_repair *repair, const struct meta_spread *spread, uint16_t node);

/* Whether the server has no replica of this block or, for a shard, no shard of its block. */
bool meta_block_is_absent_from(const struct meta_repair *repair, meta_block_no number, uint16_t node);

/* Whether the server may receive the shard, whatever the limit. `coming_bytes` of its room are promised to others. */
bool meta_shard_fits(const struct meta_repair *repair, meta_block_no shard, uint16_t node, uint64_t coming_bytes);

/* The hosts and zones on which the block depends if the shard keeps only its copy on this server; META_NODE_NONE:
 * all. */
uint32_t meta_shard_exposure(const struct meta_repair *repair, meta_block_no shard, uint16_t only);

/* Whichever one of its copies stayed, the block would depend on more hosts or zones. A duplicate still yields
 * its server to a missing shard that has no other place. */
bool meta_shard_needs_duplicate(const struct meta_repair *repair, meta_block_no shard);

/* One good copy of each shard, on a fit server that stays and takes orders. false: a shard has none. */
bool meta_stripe_holders(const struct meta_repair *repair, const struct meta_stripe *stripe,
                         uint16_t ret_nodes[DFS_SHARDS]);
bool meta_holders_are_within_limit(const struct meta_repair *repair, const uint16_t nodes[DFS_SHARDS]);

/* Whether more free space would give an UNPLACED block or shard a target that its safety needs. */
bool meta_block_lacks_room(const struct meta_repair *repair, meta_block_no number);

#endif
