/*
 * stripe.h - which form of a block repair maintains, and which pieces that form has. Pure.
 *
 * Nothing records the form. Repair keeps replicas that are complete, and otherwise the shards while four are left. If
 * both forms are incomplete, it works on both. A conversion adds its goal to that; only conversions.h removes a form.
 */
#ifndef DFS_CORE_META_COPIES_STRIPE_H
#define DFS_CORE_META_COPIES_STRIPE_H

#include "core/meta/copies/risk.h"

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

/* The shards that a copy of this block or shard holds, as a set. */
static inline uint32_t meta_block_shards(const struct meta_blockmap *map, meta_block_no number)
{
    if (!meta_block_is_shard(map, number))
        return DFS_SHARDS_ALL;
    return 1u << dfs_shard_number(meta_blockmap_block(map, number)->generation);
}

/* Whether a copy is neither bad nor being removed, and its server has these rights. */
static inline bool meta_copy_counts(const struct meta_repair *repair, const struct meta_copy *copy, uint8_t rights)
{
    return (copy->flags & (META_COPY_BAD | META_COPY_EXCESS)) == 0 &&
           (meta_room_rights(repair->rooms, copy->node) & rights) == rights;
}

/* The pieces that stay, of the form to which this block or shard belongs. `with_coming` adds those that are being sent,
 * and those that a conversion has planned for the other shards. */
void meta_pieces_of(const struct meta_repair *repair, meta_block_no number, bool with_coming,
                    struct meta_pieces *ret_pieces);

/* The budget of a conversion's shard on this server. */
static inline enum meta_use meta_coding_use(const struct meta_repair *repair, const struct meta_stripe *stripe,
                                            uint16_t node)
{
    return meta_blockmap_find(repair->map, stripe->block, node) != 0 ? META_USE_CODING_BESIDE : META_USE_CODING;
}

/* One good copy of each shard, on a fit server that stays and takes orders. false: a shard has none. */
bool meta_stripe_holders(const struct meta_repair *repair, const struct meta_stripe *stripe,
                         uint16_t ret_nodes[DFS_SHARDS]);
bool meta_holders_are_within_limit(const struct meta_repair *repair, const uint16_t nodes[DFS_SHARDS]);

#endif
