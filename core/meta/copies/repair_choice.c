/*
 * repair_choice.c - chooses the source and the target of a copy, and which copies are surplus: by failure domains, load and earlier failures.
 */
#include "core/meta/copies/repair_inside.h"

#include "core/base/assert.h"
#include "core/meta/copies/stripe.h"

/* Copies -------------------------------------------------------------------------------------------------- */

/* Servers that have the block, or are getting it. */
struct around {
    const struct meta_repair *repair;
    const struct meta_block *block;
    uint16_t holders[META_COPIES_EXAMINED_MAX + DFS_REPLICAS_MAX]; /* their domains are used */
    uint16_t others[META_COPIES_EXAMINED_MAX]; /* bad or leaving: no target either, but their domains are free */
    uint32_t holders_count;
    uint32_t others_count;
    uint16_t avoid;
    bool wants_fast;
    bool limited;            /* only targets that can take a copy now */
    enum meta_verdict worst; /* of a target */
    dfs_time_ns now;
};

static void around_fill(struct around *around, const struct meta_repair *repair, meta_block_no number, dfs_time_ns now)
{
    const struct meta_block *block = meta_repair_block(repair, number);
    uint32_t seen = 0;

    DFS_ASSERT(block->file != NULL);
    around->repair = repair;
    around->block = block;
    around->holders_count = 0;
    around->others_count = 0;
    around->avoid = META_NODE_NONE;
    around->wants_fast = meta_repair_wants_fast(repair, number);
    around->limited = false;
    around->worst = META_UNFIT;
    around->now = now;
    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0 && seen < META_COPIES_EXAMINED_MAX;
         seen++, no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);
        const bool stays = (meta_repair_rights_on(repair, copy) & META_RIGHT_STAYS) != 0;

        if (stays && (copy->flags & (META_COPY_BAD | META_COPY_EXCESS)) == 0)
            around->holders[around->holders_count++] = copy->node;
        else
            around->others[around->others_count++] = copy->node;
    }
    uint32_t running = block->mark & META_MARK_RUNNING;

    for (const struct dfs_list *at = repair->all.next; running > 0 && at != &repair->all; at = at->next) {
        const struct meta_copying *copying = dfs_container_of_const(at, struct meta_copying, all);

        if (copying->block != number)
            continue;
        around->holders[around->holders_count++] = copying->target.node;
        running--;
    }
}

static bool is_among(const uint16_t *nodes, uint32_t count, uint16_t node)
{
    for (uint32_t i = 0; i < count; i++) {
        if (nodes[i] == node)
            return true;
    }
    return false;
}

static bool may_be_target(void *ctx, uint16_t index)
{
    const struct around *around = ctx;
    const struct meta_repair_node *node = meta_repair_node(around->repair, index);
    const uint8_t needed = META_RIGHT_TARGET | META_RIGHT_STAYS;

    if (node == NULL || (meta_room_rights(around->repair->rooms, index) & needed) != needed || index == around->avoid ||
        is_among(around->others, around->others_count, index))
        return false;
    if (!meta_room_fits(around->repair->rooms, index, around->block->length_bytes) ||
        meta_room_fitness(around->repair->rooms, index) > around->worst)
        return false;
    return !around->limited || meta_repair_side_is_free(around->repair, node, META_TARGET, around->now);
}

static uint16_t pick_target(struct around *around, bool limited, uint16_t avoid)
{
    const struct dfs_placement_rule rule = {.ctx = around,
                                            .eligible = may_be_target,
                                            .wants_fast = around->wants_fast,
                                            .holders = around->holders,
                                            .holders_count = around->holders_count,
                                            .rooms = around->repair->rooms};
    const struct meta_block *block = around->block;
    uint16_t found[DFS_REPLICAS_MAX];

    around->limited = limited;
    around->avoid = avoid;
    const uint64_t hash = dfs_placement_hash(&block->file->id, block->index, block->generation);

    return dfs_placement_choose(around->repair->ring, hash, 1, &rule, found) == 0 ? META_NODE_NONE : found[0];
}

/* There is no other target, as in a cluster with as many servers as copies. So the server of a bad copy writes it anew, and drops the old file when the new
 * one is synced. */
static uint16_t pick_own(const struct around *around, meta_block_no number, uint16_t *ret_park)
{
    const struct meta_repair *repair = around->repair;

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);

        if ((copy->flags & META_COPY_BAD) == 0 || (copy->flags & META_COPY_EXCESS) != 0 ||
            (meta_repair_rights_on(repair, copy) & META_RIGHT_TARGET) == 0 ||
            is_among(around->holders, around->holders_count, copy->node) ||
            !meta_room_fits(repair->rooms, copy->node, around->block->length_bytes))
            continue;
        if (meta_repair_side_is_free(repair, repair->nodes[copy->node], META_TARGET, around->now))
            return copy->node;
        *ret_park = copy->node;
    }
    return META_NODE_NONE;
}

static unsigned gain_of(const struct around *around, uint16_t node)
{
    return 2 * dfs_placement_gain(around->repair->ring, around->holders, around->holders_count, node) +
           (meta_room_is_fast(around->repair->rooms, node) == around->wants_fast);
}

/* A server that a conversion to replicas has chosen for its free space. */
static uint16_t planned_target(struct around *around, meta_block_no number)
{
    const struct meta_stripe *stripe = meta_stripe_of(around->repair->map, number);

    for (uint32_t i = 0; stripe != NULL && stripe->goal == META_GOAL_REPLICATED && i < DFS_SHARDS; i++) {
        const uint16_t node = stripe->targets[i];

        if (node != META_NODE_NONE && !is_among(around->holders, around->holders_count, node) &&
            may_be_target(around, node))
            return node;
    }
    return META_NODE_NONE;
}

uint16_t meta_repair_choose_target(const struct meta_repair *repair, meta_block_no number,
                                   const struct meta_trouble *trouble, dfs_time_ns now, uint16_t *ret_park)
{
    struct around filled;
    struct around *around = &filled;

    if (meta_block_is_shard(repair->map, number))
        return meta_repair_choose_shard_target(repair, number, trouble, now, ret_park);
    around_fill(around, repair, number, now);
    const struct meta_move *move = meta_repair_move_of(repair, number);

    *ret_park = META_NODE_NONE;
    /* A copy that is missing goes to the best place. Only the one more that a move makes belongs to its target. */
    if (move != NULL && around->holders_count >= around->block->file->copies_wanted &&
        !is_among(around->holders, around->holders_count, move->to) && may_be_target(around, move->to)) {
        if (meta_repair_side_is_free(repair, repair->nodes[move->to], META_TARGET, now))
            return move->to;
        *ret_park = move->to;
        return META_NODE_NONE;
    }
    const uint16_t planned = trouble == NULL ? planned_target(around, number) : META_NODE_NONE;

    if (planned != META_NODE_NONE) {
        *ret_park = planned;
        return meta_repair_side_is_free(repair, repair->nodes[planned], META_TARGET, now) ? planned : META_NODE_NONE;
    }
    const uint16_t avoid = trouble == NULL ? META_NODE_NONE : trouble->avoid[META_TARGET];
    const uint16_t best = pick_target(around, false, META_NODE_NONE);
    uint16_t target;

    *ret_park = best;
    if (best == META_NODE_NONE)
        return pick_own(around, number, ret_park);
    /* A busy server in a domain of its own is better than an idle one beside another copy, so the block waits for it. */
    const unsigned gain = gain_of(around, best);

    if (best != avoid) /* the same holds for a busy server that is fitter */
        around->worst = meta_room_fitness(repair->rooms, best);
    target = pick_target(around, true, avoid);
    if (target != META_NODE_NONE && gain_of(around, target) >= gain)
        return target;
    if (avoid == META_NODE_NONE)
        return META_NODE_NONE;
    /* The only one in such a domain has failed: it gets a few more tries before a worse place is taken. */
    if (target != META_NODE_NONE && trouble->attempts > META_TARGET_TRIES)
        return target;
    target = pick_target(around, true, META_NODE_NONE);
    return target != META_NODE_NONE && gain_of(around, target) >= gain ? target : META_NODE_NONE;
}

static bool has_source_that_opens(const struct meta_repair *repair, meta_block_no number, enum meta_verdict worst)
{
    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);

        if (!copy->stays_closed && meta_repair_may_be_source(repair, copy) &&
            meta_room_fitness(repair->rooms, copy->node) <= worst)
            return true;
    }
    return false;
}

/* Whether no replica is missing, so that a transfer can wait for one particular source. */
static bool has_all_sources(const struct meta_repair *repair, meta_block_no number)
{
    uint32_t sources = 0;

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0; no = meta_blockmap_next(repair->map, no))
        sources += meta_repair_may_be_source(repair, meta_blockmap_copy(repair->map, no));
    return sources >= meta_block_wanted(repair->map, number);
}

uint16_t meta_repair_choose_source(const struct meta_repair *repair, meta_block_no number,
                                   const struct meta_trouble *trouble, dfs_time_ns now, uint16_t *ret_park)
{
    const uint16_t avoid = trouble == NULL ? META_NODE_NONE : trouble->avoid[META_SOURCE];
    const struct meta_repair_node *best = NULL;
    const struct meta_repair_node *busy = NULL;
    const struct meta_move *move = meta_repair_move_of(repair, number);

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);
        const struct meta_repair_node *node = meta_repair_node(repair, copy->node);

        if (!meta_repair_may_be_source(repair, copy) ||
            (copy->stays_closed && has_source_that_opens(repair, number, META_UNFIT)))
            continue;
        if (meta_repair_is_unique(repair, copy) && (copy->node != avoid || has_all_sources(repair, number))) {
            *ret_park = copy->node;
            return meta_repair_side_is_free(repair, node, META_SOURCE, now) ? copy->node : META_NODE_NONE;
        }
        if (avoid == META_NODE_NONE && meta_room_fitness(repair->rooms, copy->node) == META_UNFIT &&
            has_source_that_opens(repair, number, META_SLOW))
            continue;
        /* A move copies the replica that it removes: another one may be damaged in a way that only a reader sees. */
        if (move != NULL && copy->node == move->from && (copy->node != avoid || has_all_sources(repair, number))) {
            *ret_park = copy->node;
            return meta_repair_side_is_free(repair, node, META_SOURCE, now) ? copy->node : META_NODE_NONE;
        }
        if (!meta_repair_side_is_free(repair, node, META_SOURCE, now)) {
            if (busy == NULL || meta_repair_backlog(node) < meta_repair_backlog(busy))
                busy = node;
        } else if (best == NULL || best->index == avoid ||
                   (node->index != avoid && node->sides[META_SOURCE].running < best->sides[META_SOURCE].running)) {
            best = node;
        }
    }
    *ret_park = busy == NULL ? META_NODE_NONE : busy->index;
    return best == NULL ? META_NODE_NONE : best->index;
}

meta_copy_no meta_repair_bad_copy(const struct meta_repair *repair, meta_block_no number, uint8_t rights, bool unread)
{
    const uint8_t unwanted = META_COPY_EXCESS | (unread ? 0 : META_COPY_UNREAD);

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);

        if ((copy->flags & META_COPY_BAD) != 0 && (copy->flags & unwanted) == 0 &&
            (meta_repair_rights_on(repair, copy) & rights) == rights)
            return no;
    }
    return 0;
}

/* Trimming ------------------------------------------------------------------------------------------------ */

/* Is `a` the better victim of the two? */
static bool victim_before(const struct meta_repair *repair, bool wants_fast, const uint16_t *left, uint32_t count,
                          uint32_t a, uint32_t b)
{
    const uint16_t nodes[2] = {left[a], left[b]};
    const unsigned gains[2] = {dfs_placement_gain(repair->ring, left, count, nodes[0]),
                               dfs_placement_gain(repair->ring, left, count, nodes[1])};

    if (gains[0] != gains[1])
        return gains[0] < gains[1];
    if (meta_room_is_fast(repair->rooms, nodes[0]) != meta_room_is_fast(repair->rooms, nodes[1]))
        return meta_room_is_fast(repair->rooms, nodes[0]) != wants_fast;
    const struct meta_repair_node *first = repair->nodes[nodes[0]];
    const struct meta_repair_node *second = repair->nodes[nodes[1]];

    /* One outage is no pattern. Otherwise a server would lose every block that was repaired while it was down. */
    if (first->flaps != second->flaps && (first->flaps > 1 || second->flaps > 1))
        return first->flaps > second->flaps;
    return repair->rooms->at[nodes[0]].free_bytes < repair->rooms->at[nodes[1]].free_bytes;
}

bool meta_repair_trim_plan(const struct meta_repair *repair, meta_block_no number, struct meta_trim_plan *ret_plan)
{
    const uint8_t needed = META_RIGHT_COUNTS | META_RIGHT_STAYS | META_RIGHT_SOURCE;
    const uint32_t wanted = meta_block_wanted(repair->map, number);
    meta_copy_no left[META_COPIES_EXAMINED_MAX];
    uint32_t count = 0;

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0 && count < META_COPIES_EXAMINED_MAX;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);

        /* A replica on an unfit server makes no other one surplus, and suspicion is no reason to delete it. */
        if ((copy->flags & (META_COPY_BAD | META_COPY_DOUBTED | META_COPY_EXCESS)) == 0 &&
            (meta_repair_rights_on(repair, copy) & needed) == needed &&
            meta_room_fitness(repair->rooms, copy->node) != META_UNFIT)
            left[count++] = no;
    }
    if (count <= wanted || wanted == 0)
        return false;
    if (meta_block_is_shard(repair->map, number)) {
        meta_repair_choose_duplicate(repair, number, left, count, ret_plan);
        return !meta_shard_needs_duplicate(repair, number);
    }
    const struct meta_move *move = meta_repair_move_of(repair, number);

    ret_plan->victims_count = 0;
    while (count > wanted) {
        uint16_t nodes[META_COPIES_EXAMINED_MAX];
        uint32_t victim = 0;

        for (uint32_t i = 0; i < count; i++)
            nodes[i] = meta_blockmap_copy(repair->map, left[i])->node;
        for (uint32_t i = 1; i < count; i++) {
            if (!victim_before(repair, meta_repair_wants_fast(repair, number), nodes, count, victim, i))
                victim = i;
        }
        for (uint32_t i = 0; i < count && move != NULL; i++) {
            if (nodes[i] == move->from && meta_repair_may_leave(repair, nodes, count, move->from))
                victim = i;
        }
        for (uint32_t i = 0; i < count && !meta_blockmap_copy(repair->map, left[victim])->stays_closed; i++) {
            if (meta_blockmap_copy(repair->map, left[i])->stays_closed)
                victim = i;
        }
        ret_plan->victims[ret_plan->victims_count++] = left[victim];
        count--;
        for (uint32_t i = victim; i < count; i++)
            left[i] = left[i + 1];
    }
    DFS_ASSERT(count == wanted && ret_plan->victims_count > 0);
    ret_plan->keep_count = count;
    for (uint32_t i = 0; i < count; i++)
        ret_plan->keep[i] = left[i];
    return true;
}
