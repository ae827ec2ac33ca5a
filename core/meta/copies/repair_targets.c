/*
 * repair_targets.c - chooses where a copy goes, among the places that the policy (risk.h) permits.
 */
#include "core/meta/copies/repair_inside.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/meta/copies/stripe.h"

/* One more copy of a block or shard. */
struct demand {
    const struct meta_turn *turn;
    const struct meta_repair *repair;
    meta_block_no number;
    const struct meta_stripe *stripe;
    const struct meta_move *move; /* only if this copy is the move's */
    struct meta_pieces pieces;
    uint32_t shards;
    uint32_t length_bytes;
    bool is_drained; /* it replaces a copy on a server that an operator is emptying */
    bool is_coded;   /* it is a shard of a conversion */

    /* Of one search for a replica's target. */
    uint16_t avoid;
    bool must_be_free;
    enum meta_verdict worst;
};

static void demand_init(struct demand *demand, const struct meta_turn *turn, meta_block_no number)
{
    const struct meta_repair *repair = turn->repair;
    const uint32_t length_bytes = meta_repair_block(repair, number)->length_bytes;
    uint32_t staying = 0;

    *demand = (struct demand){.turn = turn,
                              .repair = repair,
                              .number = number,
                              .stripe = meta_stripe_of(repair->map, number),
                              .shards = meta_block_shards(repair->map, number),
                              .avoid = META_NODE_NONE,
                              .worst = META_UNFIT};
    meta_pieces_of(repair, number, true, &demand->pieces);
    for (uint32_t i = 0; i < demand->pieces.count; i++)
        staying += demand->pieces.at[i].shards == demand->shards;
    if (staying >= meta_block_wanted(repair->map, number))
        demand->move = meta_repair_move_of(repair, number);
    demand->length_bytes = demand->pieces.are_shards ? (uint32_t)meta_block_file_bytes(length_bytes) : length_bytes;
    demand->is_drained = turn->lacks_copy && meta_repair_is_drained(repair, number);
    demand->is_coded = demand->pieces.are_shards && demand->stripe->has_replicas;
}

/* What a copy on this server would be, whether or not it fits. */
static enum meta_use use_on(const struct demand *demand, uint16_t node)
{
    const struct meta_repair *repair = demand->repair;
    const uint8_t needed = META_RIGHT_TARGET | META_RIGHT_STAYS;

    if ((meta_room_rights(repair->rooms, node) & needed) != needed ||
        meta_repair_find_to(repair, demand->number, node) != NULL)
        return META_USE_NONE;
    const meta_copy_no own = meta_blockmap_find(repair->map, demand->number, node);
    const uint8_t flags = own != 0 ? meta_blockmap_copy(repair->map, own)->flags : META_COPY_BAD;

    if ((flags & (META_COPY_BAD | META_COPY_EXCESS)) != META_COPY_BAD)
        return META_USE_NONE;
    if (demand->move != NULL)
        return node == demand->move->to ? META_USE_VITAL : META_USE_NONE; /* its budget was checked before */
    if (demand->pieces.are_shards && (demand->is_coded || demand->is_drained) &&
        !meta_pieces_allow_shard(&demand->pieces, node))
        return META_USE_NONE;
    if (demand->is_coded)
        return meta_coding_use(repair, demand->stripe, node);
    enum meta_use use = meta_pieces_use(&demand->pieces, node, demand->shards);

    if (demand->is_drained)
        use = (enum meta_use)dfs_max(use, META_USE_NEEDED);
    if (demand->stripe != NULL && demand->stripe->has_shards)
        use = (enum meta_use)dfs_min(use, META_USE_NEEDED);
    /* The server drops the bad copy when the new one is synced. */
    return own != 0 && use != META_USE_NONE ? META_USE_VITAL : use;
}

/* The use, or NONE if it does not fit. */
static enum meta_use permitted_on(const struct demand *demand, uint16_t node)
{
    if (meta_room_for(demand->repair->rooms, node, META_USE_CODING_BESIDE) < demand->length_bytes)
        return META_USE_NONE;
    const enum meta_use use = use_on(demand, node);

    return meta_room_for(demand->repair->rooms, node, use) >= demand->length_bytes ? use : META_USE_NONE;
}

/* The block is looked at again when one of these disks has room. Moves and conversions are given up instead. */
static void await_room(const struct demand *demand)
{
    struct meta_rooms *rooms = demand->repair->rooms;

    for (uint16_t node = 0; node < (uint16_t)rooms->count && demand->move == NULL && !demand->is_coded; node++) {
        const enum meta_use use = use_on(demand, node);
        uint32_t *awaited = &rooms->at[node].awaited_bytes[use];

        if (use != META_USE_NONE && (*awaited == 0 || demand->length_bytes < *awaited))
            *awaited = demand->length_bytes;
    }
}

static bool is_free(const struct demand *demand, uint16_t node)
{
    return meta_turn_may_use(demand->turn, node, META_TARGET);
}

/* The server that a conversion has chosen for its free space. */
static uint16_t planned_target(const struct demand *demand)
{
    const enum meta_goal goal = demand->pieces.are_shards ? META_GOAL_CODED : META_GOAL_REPLICATED;

    if (demand->stripe == NULL || demand->stripe->goal != goal || demand->turn->trouble != NULL)
        return META_NODE_NONE;
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        const uint16_t node = demand->stripe->targets[i];

        if ((demand->shards >> i & 1) != 0 && node != META_NODE_NONE && permitted_on(demand, node) != META_USE_NONE)
            return node;
    }
    return META_NODE_NONE;
}

/* Replicas: by the ring, as for a write ---------------------------------------------------------------------------- */

static bool is_eligible(void *ctx, uint16_t node)
{
    const struct demand *demand = ctx;

    if (node == demand->avoid || meta_room_fitness(demand->repair->rooms, node) > demand->worst ||
        meta_blockmap_find(demand->repair->map, demand->number, node) != 0)
        return false;
    return (!demand->must_be_free || is_free(demand, node)) && permitted_on(demand, node) != META_USE_NONE;
}

struct pick {
    uint16_t node;
    unsigned gain; /* the class counts less than any failure domain */
};

static struct pick pick(struct demand *demand, bool must_be_free, uint16_t avoid)
{
    const struct meta_repair *repair = demand->repair;
    const struct meta_block *block = meta_repair_block(repair, demand->number);
    uint16_t holders[META_COPIES_EXAMINED_MAX];
    uint16_t found[DFS_REPLICAS_MAX];
    const struct dfs_placement_rule rule = {.ctx = demand,
                                            .eligible = is_eligible,
                                            .wants_fast = meta_repair_wants_fast(repair, demand->number),
                                            .holders = holders,
                                            .holders_count = demand->pieces.count,
                                            .rooms = repair->rooms};
    const uint64_t hash = dfs_placement_hash(&block->file->id, block->index, block->generation);

    for (uint32_t i = 0; i < demand->pieces.count; i++)
        holders[i] = demand->pieces.at[i].node;
    demand->must_be_free = must_be_free;
    demand->avoid = avoid;
    if (dfs_placement_choose(repair->ring, hash, 1, &rule, found) == 0)
        return (struct pick){.node = META_NODE_NONE};
    return (struct pick){found[0], 2 * dfs_placement_gain(repair->ring, holders, rule.holders_count, found[0]) +
                                       (meta_room_is_fast(repair->rooms, found[0]) == rule.wants_fast)};
}

/* As in a cluster with as many servers as replicas, there is no other target than the server of a bad one. */
static uint16_t own_target(const struct demand *demand)
{
    const struct meta_blockmap *map = demand->repair->map;
    uint16_t best = META_NODE_NONE;

    for (meta_copy_no no = meta_blockmap_first(map, demand->number); no != 0; no = meta_blockmap_next(map, no)) {
        const uint16_t node = meta_blockmap_copy(map, no)->node;

        if (permitted_on(demand, node) != META_USE_NONE && (best == META_NODE_NONE || !is_free(demand, best)))
            best = node;
    }
    return best;
}

/* A busy server in a domain of its own is better than an idle one beside another replica, so the block waits for it.
 * The same holds for a busy server that is fitter. */
static uint16_t replica_target(struct demand *demand)
{
    const struct meta_trouble *trouble = demand->turn->trouble;
    const uint16_t avoid = trouble == NULL ? META_NODE_NONE : trouble->avoid[META_TARGET];
    const struct pick best = pick(demand, false, META_NODE_NONE);

    if (best.node == META_NODE_NONE)
        return own_target(demand);
    if (best.node != avoid && is_free(demand, best.node))
        return best.node;
    if (best.node != avoid)
        demand->worst = meta_room_fitness(demand->repair->rooms, best.node);
    const struct pick other = pick(demand, true, avoid);
    /* If the only server in such a domain has failed, it gets a few more tries before a worse place is taken. */
    const bool gives_up = best.node == avoid && trouble->attempts > META_TARGET_TRIES;

    return other.node != META_NODE_NONE && (other.gain >= best.gain || gives_up) ? other.node : best.node;
}

/* Shards: by their neighbors, and then by free space --------------------------------------------------------------- */

/* What speaks against a target, in the order in which it counts. */
enum objection { UNFIT, FAILED_OFTEN, SPARE, CROWDED, FAST, FAILED, HAS_BAD_COPY, SLOW, BUSY, FULL, OBJECTIONS };

static uint16_t shard_target(const struct demand *demand, uint64_t best[OBJECTIONS])
{
    const struct meta_repair *repair = demand->repair;
    const struct meta_trouble *trouble = demand->turn->trouble;
    uint16_t found = META_NODE_NONE;

    for (uint16_t node = 0; node < (uint16_t)repair->rooms->count; node++) {
        if ((meta_room_rights(repair->rooms, node) & META_RIGHT_TARGET) == 0)
            continue;
        const bool has_failed = trouble != NULL && trouble->avoid[META_TARGET] == node;
        uint64_t rank[OBJECTIONS] = {[UNFIT] = meta_room_fitness(repair->rooms, node) == META_UNFIT,
                                     [FAILED_OFTEN] = has_failed && trouble->attempts > META_TARGET_TRIES,
                                     [CROWDED] = meta_pieces_crowding(&demand->pieces, node, UINT32_MAX),
                                     [FAST] = meta_room_is_fast(repair->rooms, node),
                                     [FAILED] = has_failed,
                                     [HAS_BAD_COPY] = meta_blockmap_find(repair->map, demand->number, node) != 0,
                                     [SLOW] = meta_room_fitness(repair->rooms, node) == META_SLOW,
                                     [BUSY] = !is_free(demand, node),
                                     [FULL] = UINT64_MAX - meta_room_for(repair->rooms, node, META_USE_CODING)};

        if (!meta_ranks_before(rank, best, OBJECTIONS)) /* the policy costs more, so it is asked last */
            continue;
        const enum meta_use use = permitted_on(demand, node);

        rank[SPARE] = use == META_USE_SPARE;
        if (use != META_USE_NONE && meta_rank_take(best, rank, OBJECTIONS))
            found = node;
    }
    return found;
}

struct meta_target meta_repair_choose_target(const struct meta_turn *turn)
{
    const struct meta_stripe *stripe = meta_stripe_of(turn->repair->map, turn->number);
    const bool is_duplicate = meta_block_wanted(turn->repair->map, turn->number) == 0;
    const meta_block_no *parts = is_duplicate ? stripe->shards : &turn->number;
    const uint32_t count = is_duplicate ? DFS_SHARDS : 1;
    struct meta_target target = {.node = META_NODE_NONE};
    uint64_t best[OBJECTIONS] = {UINT64_MAX};
    struct demand demand;

    for (uint32_t i = 0; i < count; i++) {
        demand_init(&demand, turn, parts[i]);
        uint16_t node = planned_target(&demand);

        if (node == META_NODE_NONE)
            node = demand.pieces.are_shards ? shard_target(&demand, best) : replica_target(&demand);
        if (node != META_NODE_NONE)
            target = (struct meta_target){.made = parts[i], .node = node, .use = use_on(&demand, node)};
    }
    for (uint32_t i = 0; i < count && target.node == META_NODE_NONE; i++) {
        demand_init(&demand, turn, parts[i]);
        await_room(&demand);
    }
    return target;
}
