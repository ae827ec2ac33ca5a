/*
 * repair_shards.c - chooses the target of a shard, the server that computes a shard or a replica, and the duplicate of
 * a shard that stays.
 */
#include "core/meta/copies/repair_inside.h"
#include "core/meta/copies/stripe.h"

/* What speaks against a target. The members are compared in this order. */
struct rank {
    bool is_unfit;
    uint32_t exposure; /* of a duplicate that is to stay */
    bool has_failed_often;
    uint32_t cost;
    bool has_failed;
    bool has_bad_copy;
    bool is_slow;
    bool is_busy;
    uint64_t free_bytes;
};

static bool ranks_before(const struct rank *a, const struct rank *b)
{
    const uint32_t of_a[] = {a->is_unfit,   a->exposure,     a->has_failed_often, a->cost,
                             a->has_failed, a->has_bad_copy, a->is_slow,          a->is_busy};
    const uint32_t of_b[] = {b->is_unfit,   b->exposure,     b->has_failed_often, b->cost,
                             b->has_failed, b->has_bad_copy, b->is_slow,          b->is_busy};

    for (size_t i = 0; i < sizeof of_a / sizeof of_a[0]; i++) {
        if (of_a[i] != of_b[i])
            return of_a[i] < of_b[i];
    }
    return a->free_bytes > b->free_bytes;
}

static struct rank rank_of(const struct meta_repair *repair, meta_block_no shard, const struct meta_spread *siblings,
                           const struct meta_trouble *trouble, uint16_t node, dfs_time_ns now)
{
    const bool has_failed = trouble != NULL && trouble->avoid[META_TARGET] == node;

    return (struct rank){.is_unfit = meta_room_fitness(repair->rooms, node) == META_UNFIT,
                         .has_failed_often = has_failed && trouble->attempts > META_TARGET_TRIES,
                         .cost = meta_spread_cost(repair, siblings, node),
                         .has_failed = has_failed,
                         .has_bad_copy = meta_blockmap_find(repair->map, shard, node) != 0,
                         .is_slow = meta_room_fitness(repair->rooms, node) == META_SLOW,
                         .is_busy = !meta_repair_side_is_free(repair, repair->nodes[node], META_TARGET, now),
                         .free_bytes = meta_room_for_shards(&repair->rooms->at[node], false)};
}

static bool is_rebuilt(const struct meta_repair *repair, meta_block_no shard)
{
    for (meta_copy_no no = meta_blockmap_first(repair->map, shard); no != 0; no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);

        if ((copy->flags & (META_COPY_BAD | META_COPY_EXCESS)) == 0 &&
            (meta_repair_rights_on(repair, copy) & META_RIGHT_COUNTS) != 0)
            return false;
    }
    return !meta_stripe_of(repair->map, shard)->has_replicas;
}

static uint16_t best_target(const struct meta_repair *repair, meta_block_no shard, const struct meta_trouble *trouble,
                            dfs_time_ns now)
{
    const struct meta_stripe *stripe = meta_stripe_of(repair->map, shard);
    const struct meta_move *move = meta_repair_move_of(repair, shard);
    const struct meta_spread siblings = meta_shard_siblings(repair, shard);
    const bool may_exceed = is_rebuilt(repair, shard);
    const uint16_t planned = stripe->goal == META_GOAL_CODED
                                 ? stripe->targets[dfs_shard_number(meta_repair_block(repair, shard)->generation)]
                                 : META_NODE_NONE;
    uint16_t best = META_NODE_NONE;
    struct rank best_rank = {0};

    if (move != NULL && !may_exceed)
        return meta_shard_fits(repair, shard, move->to, 0) ? move->to : META_NODE_NONE;
    if (planned != META_NODE_NONE && trouble == NULL && meta_shard_fits(repair, shard, planned, 0) &&
        meta_spread_allows(repair, &siblings, planned))
        return planned;
    for (uint16_t node = 0; node < (uint16_t)repair->rooms->count; node++) {
        if (!meta_shard_fits(repair, shard, node, 0) || (!may_exceed && !meta_spread_allows(repair, &siblings, node)))
            continue;
        const struct rank rank = rank_of(repair, shard, &siblings, trouble, node, now);

        if (best == META_NODE_NONE || ranks_before(&rank, &best_rank)) {
            best = node;
            best_rank = rank;
        }
    }
    return best;
}

uint16_t meta_repair_choose_shard_target(const struct meta_repair *repair, meta_block_no shard,
                                         const struct meta_trouble *trouble, dfs_time_ns now, uint16_t *ret_park)
{
    const uint16_t best = best_target(repair, shard, trouble, now);

    *ret_park = best;
    if (best == META_NODE_NONE || !meta_repair_side_is_free(repair, repair->nodes[best], META_TARGET, now))
        return META_NODE_NONE;
    return best;
}

static bool can_decode(const struct meta_repair *repair, const struct meta_stripe *stripe)
{
    const struct meta_blockmap *map = repair->map;
    uint32_t shards = 0;

    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        for (meta_copy_no no = meta_blockmap_first(map, stripe->shards[i]); no != 0; no = meta_blockmap_next(map, no))
            shards |= meta_repair_may_be_source(repair, meta_blockmap_copy(map, no)) ? 1u << i : 0;
    }
    return dfs_shards_count(shards) >= DFS_SHARDS_NEEDED;
}

uint16_t meta_repair_choose_maker(const struct meta_repair *repair, meta_block_no number,
                                  const struct meta_trouble *trouble, uint16_t target, dfs_time_ns now,
                                  uint16_t *ret_park)
{
    const struct meta_blockmap *map = repair->map;
    const struct meta_stripe *stripe = meta_stripe_of(map, number);
    const bool decodes = can_decode(repair, stripe);
    uint16_t best = META_NODE_NONE;
    struct rank best_rank = {0};

    for (meta_copy_no no = 0; (no = meta_blockmap_stored_next(map, stripe->block, no)) != 0;) {
        const struct meta_copy *copy = meta_blockmap_copy(map, no);
        const meta_block_no of = meta_copy_block(map, no);

        if (of == number || copy->node == target || copy->stays_closed || !meta_repair_may_be_source(repair, copy) ||
            (of != stripe->block && !decodes))
            continue;
        const struct meta_repair_node *node = repair->nodes[copy->node];
        const struct rank rank = {.is_unfit = meta_room_fitness(repair->rooms, copy->node) == META_UNFIT,
                                  .has_failed_often = trouble != NULL && trouble->avoid[META_SOURCE] == copy->node,
                                  .cost = of != stripe->block, /* decoding needs the network */
                                  .is_busy = !meta_repair_side_is_free(repair, node, META_SOURCE, now),
                                  .free_bytes = UINT64_MAX - meta_repair_backlog(node)};

        if (best == META_NODE_NONE || ranks_before(&rank, &best_rank)) {
            best = copy->node;
            best_rank = rank;
        }
    }
    *ret_park = best;
    return best_rank.is_busy ? META_NODE_NONE : best;
}

void meta_repair_choose_duplicate(const struct meta_repair *repair, meta_block_no shard, const meta_copy_no *copies,
                                  uint32_t count, struct meta_trim_plan *ret_plan)
{
    const struct meta_spread siblings = meta_shard_siblings(repair, shard);
    const struct meta_move *move = meta_repair_move_of(repair, shard);
    struct rank best_rank = {0};
    uint32_t best = 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, copies[i]);
        const struct rank rank = {.is_unfit = copy->stays_closed,
                                  .exposure = meta_shard_exposure(repair, shard, copy->node),
                                  .cost = meta_spread_cost(repair, &siblings, copy->node),
                                  .has_failed = move != NULL && move->from == copy->node,
                                  .free_bytes = repair->rooms->at[copy->node].free_bytes};

        if (i == 0 || ranks_before(&rank, &best_rank)) {
            best = i;
            best_rank = rank;
        }
    }
    *ret_plan = (struct meta_trim_plan){.keep_count = 1, .keep = {copies[best]}};
    for (uint32_t i = 0; i < count; i++) {
        if (i != best)
            ret_plan->victims[ret_plan->victims_count++] = copies[i];
    }
}
