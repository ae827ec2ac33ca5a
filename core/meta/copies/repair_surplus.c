/*
 * repair_surplus.c - chooses the copies of a block or shard that are trimmed (rules 5 and 6 of risk.h).
 */
#include "core/meta/copies/repair_inside.h"

#include "core/base/assert.h"
#include "core/meta/copies/stripe.h"

/* The pieces of a form. The first `count` are the copies among which trimming chooses. */
struct candidates {
    struct meta_pieces pieces;
    meta_copy_no copies[META_COPIES_EXAMINED_MAX];
    uint32_t count;
};

/* A copy on an unfit server makes no other one surplus, and suspicion is no reason to delete it. */
static bool can_be_compared(const struct meta_repair *repair, const struct meta_copy *copy)
{
    return (meta_repair_rights_on(repair, copy) & META_RIGHT_SOURCE) != 0 &&
           meta_room_fitness(repair->rooms, copy->node) != META_UNFIT;
}

static void find_candidates(const struct meta_repair *repair, meta_block_no number, bool is_now, struct candidates *ret)
{
    const uint32_t shards = meta_block_shards(repair->map, number);
    struct meta_pieces all;

    meta_pieces_of(repair, number, false, &all);
    ret->pieces = all;
    ret->pieces.count = 0;
    for (uint32_t i = 0; i < all.count; i++) {
        const meta_copy_no no =
            all.at[i].shards == shards ? meta_blockmap_find(repair->map, number, all.at[i].node) : 0;
        const struct meta_copy *copy = no != 0 ? meta_blockmap_copy(repair->map, no) : NULL;

        if (copy == NULL || (copy->flags & META_COPY_DOUBTED) != 0 || (is_now && !can_be_compared(repair, copy)))
            continue;
        ret->copies[ret->pieces.count] = no;
        ret->pieces.at[ret->pieces.count++] = all.at[i];
    }
    ret->count = ret->pieces.count;
    for (uint32_t i = 0; i < all.count; i++) {
        if (all.at[i].shards != shards)
            ret->pieces.at[ret->pieces.count++] = all.at[i];
    }
}

static void remove_candidate(struct candidates *from, uint32_t index)
{
    from->count--;
    from->copies[index] = from->copies[from->count];
    from->pieces.at[index] = from->pieces.at[from->count];
    from->pieces.at[from->count] = from->pieces.at[--from->pieces.count];
}

static bool may_go(const struct meta_repair *repair, meta_block_no number, const struct candidates *from,
                   uint32_t index)
{
    const bool is_rejected = meta_blockmap_copy(repair->map, from->copies[index])->stays_closed;

    if (from->count > meta_block_wanted(repair->map, number) &&
        (is_rejected || meta_piece_is_surplus(&from->pieces, index)))
        return true;
    /* A drain or a conversion would make the copy again. */
    const struct meta_stripe *stripe = meta_stripe_of(repair->map, number);
    const bool is_asked_for =
        meta_repair_is_drained(repair, number) || (stripe != NULL && stripe->goal != META_GOAL_NONE);

    return !is_asked_for && meta_piece_yields(&from->pieces, index);
}

/* What speaks against trimming a copy, in the order in which it counts. */
enum merit { OPENS, IS_NOT_MOVED, IS_ALONE, HAS_CLASS, IS_RELIABLE, HAS_ROOM, HAS_LITTLE, MERITS };

/* `from->count`: none may go. */
static uint32_t choose_victim(const struct meta_repair *repair, meta_block_no number, const struct candidates *from)
{
    const struct meta_move *move = meta_repair_move_of(repair, number);
    const bool wants_fast = !from->pieces.are_shards && meta_repair_wants_fast(repair, number);
    uint64_t best[MERITS] = {UINT64_MAX};
    uint32_t victim = from->count;

    for (uint32_t i = from->count; i-- > 0;) {
        const uint16_t node = from->pieces.at[i].node;
        /* One outage is no pattern. Otherwise a server would lose every block that was repaired while it was down. */
        const uint32_t flaps = repair->nodes[node]->flaps > 1 ? repair->nodes[node]->flaps : 0;
        const uint64_t rank[MERITS] = {[OPENS] = !meta_blockmap_copy(repair->map, from->copies[i])->stays_closed,
                                       [IS_NOT_MOVED] = move == NULL || move->from != node,
                                       [IS_ALONE] = meta_pieces_crowding(&from->pieces, node, i) == 0,
                                       [HAS_CLASS] = meta_room_is_fast(repair->rooms, node) == wants_fast,
                                       [IS_RELIABLE] = UINT32_MAX - flaps,
                                       [HAS_ROOM] = repair->rooms->at[node].free_bytes,
                                       [HAS_LITTLE] = UINT64_MAX - meta_blockmap_node(repair->map, node).bytes};

        if (may_go(repair, number, from, i) && meta_rank_take(best, rank, MERITS))
            victim = i;
    }
    return victim;
}

bool meta_repair_has_surplus(const struct meta_repair *repair, meta_block_no number)
{
    struct candidates all;

    find_candidates(repair, number, false, &all);
    return choose_victim(repair, number, &all) < all.count;
}

bool meta_repair_trim_plan(const struct meta_repair *repair, meta_block_no number, const struct meta_kept_test *kept,
                           struct meta_trim_plan *ret_plan)
{
    struct candidates left;

    ret_plan->victims_count = 0;
    if (meta_block_wanted(repair->map, number) == 0)
        return false;
    find_candidates(repair, number, true, &left);
    for (uint32_t i = left.count; kept != NULL && i-- > 0;) {
        if (kept->holds(kept->ctx, left.copies[i]))
            continue;
        if (!may_go(repair, number, &left, i))
            return false;
        ret_plan->victims[ret_plan->victims_count++] = left.copies[i];
        remove_candidate(&left, i);
    }
    for (uint32_t victim; kept == NULL && (victim = choose_victim(repair, number, &left)) < left.count;) {
        ret_plan->victims[ret_plan->victims_count++] = left.copies[victim];
        remove_candidate(&left, victim);
    }
    if (ret_plan->victims_count == 0 || left.count > DFS_REPLICAS_MAX)
        return false;
    DFS_ASSERT(left.count > 0);
    ret_plan->keep_count = left.count;
    for (uint32_t i = 0; i < left.count; i++)
        ret_plan->keep[i] = left.copies[i];
    return true;
}
