#include "core/meta/copies/stripe.h"

#include "core/meta/copies/repair_inside.h"

static uint32_t count_copies(const struct meta_repair *repair, meta_block_no number, uint8_t rights)
{
    uint32_t count = 0;

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0; no = meta_blockmap_next(repair->map, no))
        count += meta_copy_counts(repair, meta_blockmap_copy(repair->map, no), rights);
    return count;
}

static uint32_t count_shards(const struct meta_repair *repair, const struct meta_stripe *stripe, uint8_t rights)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < DFS_SHARDS; i++)
        count += count_copies(repair, stripe->shards[i], rights) > 0;
    return count;
}

void meta_stripe_refresh(const struct meta_repair *repair, struct meta_stripe *stripe)
{
    const uint8_t staying = META_RIGHT_COUNTS | META_RIGHT_STAYS;
    const uint32_t wanted = meta_repair_block(repair, stripe->block)->file->copies_wanted;
    const uint32_t replicas = count_copies(repair, stripe->block, META_RIGHT_COUNTS);
    const uint32_t shards = count_shards(repair, stripe, META_RIGHT_COUNTS);
    const bool can_decode = shards >= DFS_SHARDS_NEEDED;
    const bool shards_suffice = can_decode && wanted <= META_STRIPE_REPLICAS;

    stripe->has_replicas = count_copies(repair, stripe->block, staying) >= wanted;
    stripe->has_shards = count_shards(repair, stripe, staying) == DFS_SHARDS;
    stripe->wants_shards = stripe->goal == META_GOAL_CODED || (can_decode && !stripe->has_replicas);
    stripe->wants_replicas = stripe->goal == META_GOAL_REPLICATED || stripe->has_replicas || !shards_suffice ||
                             (replicas > 0 && !stripe->has_shards);
    stripe->can_be_made = replicas > 0 || can_decode;
}

static void add_pieces(const struct meta_repair *repair, meta_block_no number, uint32_t shards, bool with_coming,
                       struct meta_pieces *pieces)
{
    uint32_t running = with_coming ? meta_repair_block(repair, number)->mark & META_MARK_RUNNING : 0;

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);

        if (meta_copy_counts(repair, copy, META_RIGHT_STAYS))
            meta_pieces_add(pieces, copy->node, shards);
    }
    for (const struct dfs_list *at = repair->all.next; running > 0 && at != &repair->all; at = at->next) {
        const struct meta_copying *copying = dfs_container_of_const(at, struct meta_copying, all);

        if (copying->block == number) {
            meta_pieces_add(pieces, copying->target.node, shards);
            running--;
        }
    }
}

void meta_pieces_of(const struct meta_repair *repair, meta_block_no number, bool with_coming,
                    struct meta_pieces *ret_pieces)
{
    if (!meta_block_is_shard(repair->map, number)) {
        meta_pieces_init_replicas(ret_pieces, repair, meta_repair_block(repair, number)->file->copies_wanted);
        add_pieces(repair, number, DFS_SHARDS_ALL, with_coming, ret_pieces);
        return;
    }
    const struct meta_stripe *stripe = meta_stripe_of(repair->map, number);

    meta_pieces_init_shards(ret_pieces, repair);
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        const uint32_t before = ret_pieces->count;
        const bool is_planned = stripe->goal == META_GOAL_CODED && stripe->targets[i] != META_NODE_NONE;

        add_pieces(repair, stripe->shards[i], 1u << i, with_coming, ret_pieces);
        if (with_coming && is_planned && ret_pieces->count == before && stripe->shards[i] != number)
            meta_pieces_add(ret_pieces, stripe->targets[i], 1u << i);
    }
}

bool meta_stripe_holders(const struct meta_repair *repair, const struct meta_stripe *stripe,
                         uint16_t ret_nodes[DFS_SHARDS])
{
    const struct meta_blockmap *map = repair->map;

    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        ret_nodes[i] = META_NODE_NONE;
        for (meta_copy_no no = meta_blockmap_first(map, stripe->shards[i]); no != 0; no = meta_blockmap_next(map, no)) {
            const struct meta_copy *copy = meta_blockmap_copy(map, no);

            if (meta_copy_counts(repair, copy, META_RIGHT_COUNTS | META_RIGHT_STAYS | META_RIGHT_SOURCE) &&
                !copy->stays_closed && (copy->flags & META_COPY_DOUBTED) == 0 &&
                meta_room_fitness(repair->rooms, copy->node) != META_UNFIT)
                ret_nodes[i] = copy->node;
        }
        if (ret_nodes[i] == META_NODE_NONE)
            return false;
    }
    return true;
}

bool meta_holders_are_within_limit(const struct meta_repair *repair, const uint16_t nodes[DFS_SHARDS])
{
    struct meta_pieces pieces;

    meta_pieces_init_shards(&pieces, repair);
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        if (!meta_pieces_allow_shard(&pieces, nodes[i]))
            return false;
        meta_pieces_add(&pieces, nodes[i], 1u << i);
    }
    return true;
}
