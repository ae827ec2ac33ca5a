/*
 * repair.c - blocks and their copies under way: what something that has changed means for a block, and whose turn it is.
 */
#include "core/meta/copies/repair.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/meta/copies/repair_inside.h"
#include "core/meta/copies/stripe.h"
#include "core/base/minmax.h"

#include <string.h>

enum level { LEVEL_WHOLE, LEVEL_UNDER, LEVEL_ONE, LEVEL_LOST };

/* Init and close ----------------------------------------------------------------------------------------- */

void meta_repair_init(struct meta_repair *repair, const struct meta_repair_policy *policy, struct meta_blockmap *map,
                      const struct dfs_keyring *ring, struct meta_rooms *rooms)
{
    memset(repair, 0, sizeof *repair);
    repair->policy = *policy;
    repair->map = map;
    repair->ring = ring;
    repair->rooms = rooms;
    repair->has_one_disk = true;
    meta_pool_init(&repair->queued, sizeof(struct meta_queued));
    dfs_list_init(&repair->all);
    dfs_list_init(&repair->free);
    dfs_list_init(&repair->wakes);
    dfs_list_init(&repair->troubles);
    dfs_heap_init(&repair->deadlines);
    dfs_heap_init(&repair->frees);
    meta_moves_init(repair);
    dfs_map_init(&repair->trouble, offsetof(struct meta_trouble, block), sizeof(meta_block_no), 0);
}

void meta_repair_close(struct meta_repair *repair)
{
    dfs_heap_close(&repair->deadlines); /* before the items */
    dfs_heap_close(&repair->frees);
    dfs_list_each(at, &repair->troubles) dfs_free(dfs_container_of(at, struct meta_trouble, all));
    dfs_map_close(&repair->trouble);
    meta_moves_close(repair);
    dfs_free(repair->census.counted);
    meta_pool_close(&repair->queued);
    for (uint32_t i = 0; i < repair->copyings_used; i++)
        dfs_free(repair->copyings[i]);
    dfs_free(repair->copyings);
    for (uint32_t i = 0; i < repair->nodes_room; i++)
        dfs_free(repair->nodes[i]);
    dfs_free(repair->nodes);
}

/* What a block has --------------------------------------------------------------------------------------- */

struct view {
    bool is_live;     /* a member has a copy, or what it can be made from */
    uint32_t staying; /* not lost, as far as is known, and on servers that are not drained */
    uint32_t doubted; /* of these, not to be relied on */
    uint32_t bad;     /* bad ones whose removal is not yet ordered */
    uint32_t unread;  /* of these, unread ones: they may be good */
    uint32_t wanted;
    uint32_t goal; /* wanted, and one more while the block is moved and its target has no copy */
    uint32_t running;
    bool is_disputed;
    bool has_unique;   /* the goal is then one more than `staying` at least */
    bool is_irregular; /* of the whole block: it has all pieces, but they could be spread more widely */
    bool is_part;      /* it is a shard */
    bool is_busy;      /* a copy is under way; for a coded block, of one of its shards */
    enum meta_urgency urgency;
};

static struct view view_of(const struct meta_repair *repair, meta_block_no number)
{
    const struct meta_block *block = meta_repair_block(repair, number);
    struct view view = {.wanted = meta_block_wanted(repair->map, number), .running = block->mark & META_MARK_RUNNING};

    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);
        const uint8_t rights = meta_repair_rights_on(repair, copy);

        view.is_disputed |= copy->is_disputed;
        view.has_unique |= meta_repair_is_unique(repair, copy);
        if ((copy->flags & META_COPY_EXCESS) != 0)
            continue;
        if ((copy->flags & META_COPY_BAD) != 0) {
            view.bad++;
            view.unread += (copy->flags & META_COPY_UNREAD) != 0;
            continue;
        }
        if ((rights & META_RIGHT_COUNTS) == 0)
            continue;
        view.is_live = true;
        if ((rights & META_RIGHT_STAYS) == 0)
            continue;
        view.staying++;
        if ((copy->flags & META_COPY_DOUBTED) != 0)
            view.doubted++;
    }
    const struct meta_stripe *stripe = meta_stripe_of(repair->map, number);
    const struct meta_move *move = meta_repair_move_of(repair, number);

    const meta_block_no whole = stripe != NULL ? stripe->block : number;
    const bool is_converted =
        stripe != NULL && (stripe->has_replicas || stripe->has_shards) && view.staying < view.wanted;

    view.is_live |= stripe != NULL && stripe->can_be_made;
    view.is_irregular = meta_census_is_irregular(repair, whole) && (stripe == NULL || stripe->goal == META_GOAL_NONE);
    view.is_busy = view.running > 0;
    for (uint32_t i = 0; i < DFS_SHARDS && view.is_irregular && number == whole && view.wanted == 0; i++)
        view.is_busy |= (meta_repair_block(repair, stripe->shards[i])->mark & META_MARK_RUNNING) > 0;
    view.goal =
        view.wanted + (view.wanted > 0 && move != NULL && meta_repair_move_state(repair, move) == META_MOVE_COPIES);
    if (view.has_unique && view.goal <= view.staying)
        view.goal = view.staying + 1;
    const bool is_moved = move != NULL && view.staying >= view.wanted && !view.has_unique;

    view.urgency = is_converted || is_moved ? META_URGENCY_IDLE : meta_census_urgency(repair, whole);
    view.is_part = number != whole;
    return view;
}

static bool is_missing(const struct view *view)
{
    return view->goal > view->staying + view->running;
}

/* Irregular pieces are improved one at a time. The block itself waits for that, also if they are shards. */
static bool wants_copy(const struct view *view)
{
    return view->is_live &&
           (is_missing(view) || (view->is_irregular && !view->is_part && !view->is_busy && !view->is_disputed));
}

/* A copy that its server cannot read may still be good: it is removed only beside as many others as are wanted, none of them in doubt. */
static bool may_clear_unread(const struct view *view)
{
    return view->staying - view->doubted >= view->wanted;
}

static void count_level(struct meta_repair *repair, enum level level, bool add)
{
    const uint64_t one = add ? 1 : UINT64_MAX; /* minus one */

    DFS_ASSERT(add || level == LEVEL_WHOLE || repair->under > 0);
    if (level != LEVEL_WHOLE)
        repair->under += one;
    if (level == LEVEL_ONE)
        repair->one_copy += one;
    if (level == LEVEL_LOST)
        repair->lost += one;
}

static void set_level(struct meta_repair *repair, struct meta_block *block, enum level level)
{
    const enum level before = (enum level)(block->mark >> META_MARK_LEVEL_SHIFT);

    if (level == before)
        return;
    count_level(repair, before, false);
    count_level(repair, level, true);
    block->mark = (uint8_t)((block->mark & META_MARK_RUNNING) | (uint32_t)level << META_MARK_LEVEL_SHIFT);
}

static enum level level_of(const struct meta_margin *margin)
{
    if (margin->is_lost)
        return LEVEL_LOST;
    if (margin->missing == 0)
        return LEVEL_WHOLE;
    return margin->fatal.disks <= 1 ? LEVEL_ONE : LEVEL_UNDER;
}

/* Trouble ------------------------------------------------------------------------------------------------ */

static struct meta_trouble *trouble_of(const struct meta_repair *repair, meta_block_no block)
{
    return repair->trouble.count == 0 ? NULL : dfs_map_find(&repair->trouble, &block);
}

static struct meta_trouble *trouble_need(struct meta_repair *repair, meta_block_no block)
{
    struct meta_trouble *trouble = trouble_of(repair, block);

    if (trouble == NULL) {
        trouble = dfs_alloc_zero(sizeof *trouble);
        trouble->block = block;
        dfs_list_init(&trouble->all);
        dfs_list_push(&repair->troubles, &trouble->all);
        dfs_map_insert(&repair->trouble, trouble);
    }
    return trouble;
}

static void trouble_end(struct meta_repair *repair, meta_block_no block)
{
    struct meta_trouble *trouble = trouble_of(repair, block);

    if (trouble == NULL)
        return;
    DFS_ASSERT(trouble->block == block);
    dfs_map_remove(&repair->trouble, &block);
    dfs_list_remove(&trouble->all);
    dfs_free(trouble);
}

/* false: the server is free, so the block need not wait. */
static bool park(struct meta_repair *repair, const struct meta_turn *turn, uint16_t node, enum meta_side side)
{
    if (meta_turn_may_use(turn, node, side))
        return false;
    meta_queue_leave(repair, turn->number);
    meta_queue_park(repair, turn->number,
                    (struct meta_park){.node = node, .side = (uint8_t)side, .urgency = (uint8_t)turn->urgency});
    meta_repair_node_wake(repair, repair->nodes[node], turn->now);
    return true;
}

/* Look --------------------------------------------------------------------------------------------------- */

/* A block that wants a copy keeps its place if it is waiting already, unless it has become more urgent. */
static void await_turn(struct meta_repair *repair, meta_block_no number, const struct view *view,
                       enum meta_repair_cause cause, dfs_time_ns now)
{
    const uint8_t queue = meta_repair_block(repair, number)->queue;
    const bool is_urgent = view->urgency == META_URGENCY_DISK;
    const bool is_in_line = meta_queue_is_ready(queue) || queue == META_QUEUE_UNPLACED;
    bool is_ready =
        is_urgent || is_in_line || cause == META_REPAIR_NEWS || (cause == META_REPAIR_ABSENT && !is_missing(view));

    if (queue == META_QUEUE_GRACE || queue == META_QUEUE_AWAY) {
        is_ready = is_urgent;
    } else if (queue == META_QUEUE_PARKED) {
        is_ready = meta_repair_queued(repair, number)->park.urgency != view->urgency;
    } else if (meta_queue_is_timed(queue)) {
        is_ready = cause == META_REPAIR_LOSS;
    } else if (!is_ready && cause == META_REPAIR_ABSENT && repair->away_until > now) {
        meta_queue_move(repair, number, META_QUEUE_AWAY, 0);
    } else if (!is_ready && repair->policy.grace_ns > 0) {
        meta_queue_move(repair, number, META_QUEUE_GRACE, now + repair->policy.grace_ns);
    } else {
        is_ready = true;
    }
    if (is_ready)
        meta_queue_move(repair, number, meta_queue_ready(view->urgency), 0);
}

/* Puts a block that lacks no copy where its copies are removed. false: all of them stay. */
static bool await_removal(struct meta_repair *repair, meta_block_no number, const struct view *view, dfs_time_ns now)
{
    const uint8_t queue = meta_repair_block(repair, number)->queue;
    const bool has_more = view->staying - view->doubted > view->wanted;

    if (view->bad > (may_clear_unread(view) ? 0 : view->unread)) {
        meta_queue_move(repair, number, META_QUEUE_CLEAR, 0);
    } else if (view->is_disputed) {
        meta_queue_move(repair, number, META_QUEUE_DISPUTED, 0);
    } else if (view->staying < 2 || !(has_more || view->is_irregular) || !meta_repair_has_surplus(repair, number)) {
        return false;
    } else if (queue == META_QUEUE_TRIMMING || queue == META_QUEUE_MOVED) {
        return true;
    } else if (queue == META_QUEUE_RUNNING || (queue == META_QUEUE_CROWDED && !has_more)) {
        meta_queue_move(repair, number, META_QUEUE_MOVED, 0); /* trim_ns is for servers that return, or refuse */
    } else {
        meta_queue_move(repair, number, META_QUEUE_EXCESS, now + repair->policy.trim_ns);
    }
    return true;
}

/* Puts a block or a shard into the queue in which it belongs. */
static void enqueue(struct meta_repair *repair, meta_block_no number, enum meta_repair_cause cause, dfs_time_ns now)
{
    struct view view = view_of(repair, number);
    const uint32_t useful = (uint32_t)dfs_max(view.goal, view.is_irregular ? view.staying + 1 : 0);

    /* A copy that came back makes one under way needless; the target's copy will be found too many if it
     * still arrives. */
    while (view.running > 0 && view.staying + view.running > useful) {
        meta_copying_end(repair, meta_copying_newest(repair, number), DFS_ABORTED, now);
        view = view_of(repair, number);
    }
    const bool is_maintained = view.wanted > 0 && view.is_live;

    if (view.wanted > 0 && !view.is_live && !view.is_part) {
        meta_queue_move(repair, number, META_QUEUE_LOST, 0);
    } else if (is_maintained && is_missing(&view)) {
        await_turn(repair, number, &view, cause, now);
    } else if (view.is_busy) {
        meta_queue_move(repair, number, META_QUEUE_RUNNING, 0);
    } else if (is_maintained && await_removal(repair, number, &view, now)) {
        trouble_end(repair, number);
    } else if (wants_copy(&view)) {
        await_turn(repair, number, &view, cause, now);
    } else {
        trouble_end(repair, number);
        meta_queue_move(repair, number, META_QUEUE_NONE, 0);
    }
}

void meta_repair_evaluate(struct meta_repair *repair, meta_block_no number, enum meta_repair_cause cause,
                          dfs_time_ns now)
{
    if (!repair->settled)
        return;
    struct meta_stripe *stripe = meta_stripe_of(repair->map, number);

    if (stripe != NULL) {
        number = stripe->block;
        meta_stripe_refresh(repair, stripe);
    }
    struct meta_block *block = meta_repair_block(repair, number);
    const struct meta_margin margin = meta_margin_of(repair, number, NULL);

    set_level(repair, block, level_of(&margin));
    meta_census_count(repair, number, &margin);
    for (uint32_t i = 0; i < DFS_SHARDS && stripe != NULL; i++)
        enqueue(repair, stripe->shards[i], cause, now);
    enqueue(repair, number, cause, now);
    if (stripe != NULL && stripe->goal == META_GOAL_NONE && block->copies_count > 0)
        repair->has_leftovers = repair->stirred = true;
}

void meta_repair_forget(struct meta_repair *repair, meta_block_no number, dfs_time_ns now)
{
    struct meta_block *block = meta_repair_block(repair, number);

    while ((block->mark & META_MARK_RUNNING) > 0)
        meta_copying_end(repair, meta_copying_newest(repair, number), DFS_ABORTED, now);
    meta_queue_leave(repair, number);
    trouble_end(repair, number);
    meta_repair_move_forget(repair, number);
    DFS_ASSERT(block->queue == META_QUEUE_NONE && block->queued == 0);
    set_level(repair, block, LEVEL_WHOLE);
    meta_census_forget(repair, number);
}

/* Ends a copy for a reason that says nothing about its servers. */
static void cancel(struct meta_repair *repair, struct meta_copying *copying, dfs_time_ns now)
{
    const meta_block_no block = copying->block;

    meta_copying_end(repair, copying, DFS_ABORTED, now);
    meta_repair_evaluate(repair, block, META_REPAIR_NEWS, now);
}

/* All copies end that use this side of the data server. */
static void end_side(struct meta_repair *repair, struct meta_repair_node *node, enum meta_side side, dfs_time_ns now)
{
    struct dfs_list *link;

    while ((link = dfs_list_first(&node->sides[side].copies)) != NULL)
        cancel(repair,
               side == META_SOURCE ? dfs_container_of(link, struct meta_copying, source.of_node)
                                   : dfs_container_of(link, struct meta_copying, target.of_node),
               now);
    DFS_ASSERT(node->sides[side].running == 0);
}

void meta_repair_rights(struct meta_repair *repair, uint16_t index, uint8_t rights, dfs_time_ns now)
{
    struct meta_repair_node *node = meta_repair_node_need(repair, index);
    const uint8_t changed = rights ^ meta_room_rights(repair->rooms, index);
    const uint8_t gained = rights & changed;

    meta_room_rights_set(repair->rooms, index, rights);
    if ((changed & META_RIGHT_STAYS) != 0)
        meta_census_servers_changed(repair);
    for (enum meta_side side = 0; side < META_SIDES; side++) {
        if ((rights & meta_side_right(side)) == 0)
            end_side(repair, node, side, now);
    }
    if ((gained & (META_RIGHT_SOURCE | META_RIGHT_TARGET | META_RIGHT_STAYS)) != 0)
        repair->openings++;
    /* After a loss too, since spare pieces yield only while a member is absent. */
    if (gained != 0 || (changed & META_RIGHT_TARGET) != 0)
        meta_round_begin(repair);
    meta_repair_node_wake(repair, node, now);
}

void meta_repair_end_from(struct meta_repair *repair, uint16_t index, dfs_time_ns now)
{
    struct meta_repair_node *node = meta_repair_node(repair, index);

    if (node != NULL)
        end_side(repair, node, META_SOURCE, now);
}

void meta_repair_settle(struct meta_repair *repair)
{
    repair->settled = true;
}

void meta_repair_away(struct meta_repair *repair, dfs_time_ns until)
{
    repair->away_until = until;
}

/* The block rests. true: a bad copy is to be removed, because its server has no room for the replacement beside it.
 * That takes no good copy away. */
static bool rest(struct meta_repair *repair, meta_block_no number, const struct view *view,
                 struct meta_repair_action *ret_action)
{
    const meta_copy_no bad =
        repair->held ? 0 : meta_repair_bad_copy(repair, number, META_RIGHT_SOURCE | META_RIGHT_TARGET, false);

    meta_queue_move(repair, number, view->staying < view->wanted ? META_QUEUE_UNPLACED : META_QUEUE_CROWDED, 0);
    *ret_action = (struct meta_repair_action){.verb = META_REPAIR_CLEAR, .block = number, .copy = bad};
    return bad != 0;
}

/* `*ret_is_computed`: it is made from the block's other copies, since it has none to send, or sending has failed. */
static uint16_t source_of(const struct meta_turn *turn, meta_block_no made, uint16_t target, bool *ret_is_computed)
{
    const struct meta_trouble *trouble = turn->trouble;
    const uint16_t source = meta_repair_choose_source(turn, made);
    const bool has_failed = trouble != NULL && trouble->attempts % 2 == 1 && trouble->avoid[META_SOURCE] == source;
    uint16_t maker = META_NODE_NONE;

    if (meta_stripe_of(turn->repair->map, made) != NULL && (source == META_NODE_NONE || has_failed))
        maker = meta_repair_choose_maker(turn, made, target);
    *ret_is_computed = maker != META_NODE_NONE;
    return *ret_is_computed ? maker : source;
}

/* A block is first in line by its risk, and goes to the back if it turns out that only a spare copy is permitted. */
static enum meta_urgency urgency_of_turn(const struct meta_repair *repair, meta_block_no number)
{
    const uint8_t queue = meta_repair_block(repair, number)->queue;

    if (queue == META_QUEUE_PARKED)
        return (enum meta_urgency)meta_repair_queued(repair, number)->park.urgency;
    return (enum meta_urgency)(queue - META_QUEUE_READY_DISK);
}

/* One block whose turn it is: true with an action, or it was moved to where it has to wait. */
static bool attempt(struct meta_repair *repair, meta_block_no number, dfs_time_ns now,
                    struct meta_repair_action *ret_action)
{
    const struct view view = view_of(repair, number);
    const struct meta_turn turn = {.repair = repair,
                                   .number = number,
                                   .trouble = trouble_of(repair, number),
                                   .urgency = urgency_of_turn(repair, number),
                                   .lacks_copy = is_missing(&view),
                                   .now = now};
    bool is_computed;

    if (!wants_copy(&view)) {
        meta_repair_evaluate(repair, number, META_REPAIR_NEWS, now);
        return false;
    }
    if (turn.lacks_copy) { /* the search for a target costs more, so it comes after the wait for a source */
        const uint16_t source = source_of(&turn, number, META_NODE_NONE, &is_computed);

        if (source == META_NODE_NONE)
            meta_queue_move(repair, number, META_QUEUE_UNPLACED, 0);
        if (source == META_NODE_NONE || park(repair, &turn, source, META_SOURCE))
            return false;
    }
    const struct meta_target target = meta_repair_choose_target(&turn);

    if (target.node == META_NODE_NONE)
        return rest(repair, number, &view, ret_action);
    if (target.use == META_USE_SPARE && turn.urgency < META_URGENCY_SPARE) {
        meta_queue_move(repair, number, META_QUEUE_READY_SPARE, 0);
        return false;
    }
    const uint16_t source = source_of(&turn, target.made, target.node, &is_computed);

    if (source == META_NODE_NONE) {
        (void)rest(repair, number, &view, ret_action);
        return false;
    }
    if (park(repair, &turn, target.node, META_TARGET) || park(repair, &turn, source, META_SOURCE))
        return false;
    DFS_ASSERT((meta_room_rights(repair->rooms, source) & META_RIGHT_SOURCE) != 0);
    struct meta_copying *copying =
        meta_copying_begin(repair, target.made, source, target.node, turn.urgency == META_URGENCY_IDLE, now);

    copying->is_computed = is_computed;
    *ret_action = (struct meta_repair_action){.verb = META_REPAIR_COPY, .block = target.made, .copying = copying};
    if (view.goal > view.staying + view.running + 1) {
        meta_queue_move(repair, number, meta_queue_ready(view.urgency), 0);
    } else {
        meta_queue_move(repair, number, META_QUEUE_RUNNING, 0);
        meta_queue_move(repair, target.made, META_QUEUE_RUNNING, 0);
    }
    return true;
}

/* Next --------------------------------------------------------------------------------------------------- */

static bool has_looks(uint32_t *looks)
{
    if (*looks == 0)
        return false;
    --*looks;
    return true;
}

/* The block whose turn it is: by urgency; among equals first those that have waited for a server that is free now. */
static meta_block_no next_block(struct meta_repair *repair, dfs_time_ns now)
{
    const enum meta_urgency end = repair->held ? META_URGENCY_DISK + 1 : META_URGENCIES;
    enum meta_urgency waiting = META_URGENCIES;
    struct dfs_list *link;
    meta_block_no waiter = 0;

    while (waiter == 0 && (link = dfs_list_first(&repair->wakes)) != NULL)
        waiter = meta_repair_node_waiter(repair, dfs_container_of(link, struct meta_repair_node, wake), now, &waiting);
    for (enum meta_urgency urgency = 0; urgency < end && urgency < waiting; urgency++) {
        if (repair->queues[meta_queue_ready(urgency)].count > 0)
            return repair->queues[meta_queue_ready(urgency)].first;
    }
    return waiter;
}

/* The block has waited, and the rights of its servers may have changed since its last evaluation. */
static void put_in_line(struct meta_repair *repair, meta_block_no number, dfs_time_ns now)
{
    const struct view view = view_of(repair, number);

    if (!wants_copy(&view)) {
        meta_queue_move(repair, number, META_QUEUE_NONE, 0);
        meta_repair_evaluate(repair, number, META_REPAIR_NEWS, now);
    } else if (is_missing(&view) || view.wanted == 0 || !await_removal(repair, number, &view, now)) {
        meta_queue_move(repair, number, meta_queue_ready(view.urgency), 0);
    }
}

static bool next_clear(struct meta_repair *repair, struct meta_repair_action *ret_action)
{
    const meta_block_no number = repair->queues[META_QUEUE_CLEAR].first;
    const struct view view = view_of(repair, number);
    const meta_copy_no bad = meta_repair_bad_copy(repair, number, META_RIGHT_SOURCE, may_clear_unread(&view));

    /* The caller flags the copy and has the block evaluated again: it has another bad copy, or is whole. One whose server takes no orders waits until that
     * changes. */
    meta_queue_move(repair, number, bad == 0 ? META_QUEUE_UNPLACED : META_QUEUE_NONE, 0);
    *ret_action = (struct meta_repair_action){.verb = META_REPAIR_CLEAR, .block = number, .copy = bad};
    return bad != 0;
}

bool meta_repair_next(struct meta_repair *repair, dfs_time_ns now, uint32_t *looks,
                      struct meta_repair_action *ret_action)
{
    for (meta_block_no number; *looks > 0 && (number = meta_round_next(repair)) != 0; --*looks) {
        if (meta_repair_block(repair, number)->queue == META_QUEUE_CROWDED &&
            meta_stripe_of(repair->map, number) != NULL)
            meta_repair_evaluate(repair, number, META_REPAIR_NEWS, now); /* a duplicate of a shard may have to yield */
        else
            put_in_line(repair, number, now);
    }
    while (!repair->held && repair->queues[META_QUEUE_CLEAR].count > 0 && has_looks(looks)) {
        if (next_clear(repair, ret_action))
            return true;
    }
    while (meta_repair_load(repair->running, repair->small) < repair->policy.total) {
        const meta_block_no number = next_block(repair, now);

        if (number == 0 || !has_looks(looks))
            return false;
        if (attempt(repair, number, now, ret_action))
            return true;
    }
    return false;
}

void meta_repair_finish(struct meta_repair *repair, const struct meta_copying *ended, enum dfs_status status,
                        dfs_time_ns now)
{
    struct meta_copying *copying = repair->copyings[ended->slot];
    const meta_block_no number = copying->block;
    const uint16_t source = copying->source.node;
    const uint16_t target = copying->target.node;

    DFS_ASSERT(copying == ended && number != 0);
    meta_copying_end(repair, copying, status, now);
    const meta_copy_no sent = status == DFS_OK ? meta_blockmap_find(repair->map, number, source) : 0;

    if (sent != 0 && meta_blockmap_copy(repair->map, sent)->drained == META_DRAINED_UNIQUE)
        meta_blockmap_copy(repair->map, sent)->drained = META_DRAINED_COMPARED;
    meta_repair_evaluate(repair, number, META_REPAIR_NEWS, now);
    if (status == DFS_OK)
        return;
    const struct view made = view_of(repair, number);
    const meta_block_no waiting = is_missing(&made) ? number : meta_block_whole(repair->map, number);
    const uint8_t queue = meta_repair_block(repair, waiting)->queue;

    repair->failures++;
    if (!meta_queue_is_ready(queue) && queue != META_QUEUE_PARKED && !meta_queue_is_timed(queue))
        return;
    struct meta_trouble *trouble = trouble_need(repair, waiting);
    /* The data server was busy, not broken: do not count a failure, and wait only the first back-off. */
    const bool busy = status == DFS_UNAVAILABLE;
    const uint32_t attempts = busy ? 0 : trouble->attempts;
    const uint32_t step = attempts < META_BACKOFF_STEPS ? attempts : META_BACKOFF_STEPS - 1;

    trouble->attempts += !busy;
    trouble->avoid[META_SOURCE] = source;
    trouble->avoid[META_TARGET] = target;
    if (!meta_queue_is_timed(queue))
        meta_queue_move(repair, waiting, (enum meta_queue_name)(META_QUEUE_BACKOFF_0 + step),
                        now + (repair->policy.backoff_ns << step));
}

/* Time --------------------------------------------------------------------------------------------------- */

void meta_repair_tick(struct meta_repair *repair, dfs_time_ns now)
{
    struct dfs_heap_item *item;
    uint32_t left = repair->policy.graces;

    while ((item = dfs_heap_pop(&repair->deadlines, now)) != NULL) {
        const struct meta_copying *copying = dfs_container_of(item, struct meta_copying, timer);

        repair->overdue(repair->ctx, copying);
        meta_repair_finish(repair, copying, DFS_TIMEOUT, now);
    }
    while ((item = dfs_heap_pop(&repair->frees, now)) != NULL)
        meta_repair_node_wake(repair, dfs_container_of(item, struct meta_repair_node, timer), now);
    for (uint32_t queue = META_QUEUE_GRACE; queue <= META_QUEUE_BACKOFF_5 && repair->queued.count > 0; queue++) {
        while (left > 0 && (meta_queue_is_timed(queue) || queue == META_QUEUE_AWAY) &&
               meta_queue_due(repair, queue) <= now) {
            put_in_line(repair, repair->queues[queue].first, now);
            left--;
        }
    }
    meta_round_tick(repair, now);
}

dfs_time_ns meta_repair_deadline(const struct meta_repair *repair)
{
    dfs_time_ns next = dfs_time_min(dfs_heap_next(&repair->deadlines), dfs_heap_next(&repair->frees));

    for (uint32_t queue = META_QUEUE_GRACE; queue <= META_QUEUE_BACKOFF_5 && repair->queued.count > 0; queue++)
        next = dfs_time_min(next, meta_queue_due(repair, queue));
    if (repair->round.is_wanted)
        next = dfs_time_min(next, repair->round.at);
    return next;
}

/* Trimming ----------------------------------------------------------------------------------------------- */

dfs_time_ns meta_repair_trim_deadline(const struct meta_repair *repair)
{
    return dfs_time_min(meta_queue_due(repair, META_QUEUE_EXCESS), meta_queue_due(repair, META_QUEUE_MOVED));
}

meta_block_no meta_repair_trim_next(struct meta_repair *repair, dfs_time_ns now)
{
    const bool is_due = meta_queue_due(repair, META_QUEUE_EXCESS) <= now;
    const meta_block_no number = repair->queues[is_due ? META_QUEUE_EXCESS : META_QUEUE_MOVED].first;

    if (number == 0)
        return 0;
    meta_queue_move(repair, number, META_QUEUE_TRIMMING, 0);
    return number;
}

void meta_repair_trim_end(struct meta_repair *repair, meta_block_no number, dfs_time_ns now)
{
    if (meta_repair_block(repair, number)->queue == META_QUEUE_TRIMMING)
        meta_queue_move(repair, number, META_QUEUE_NONE, 0);
    meta_repair_evaluate(repair, number, META_REPAIR_NEWS, now);
}

/* For people and tests ----------------------------------------------------------------------------------- */

bool meta_repair_is_sound(const struct meta_repair *repair)
{
    uint64_t levels[4] = {0};
    uint64_t queued = 0;
    uint64_t in_queues = 0;
    uint32_t running = 0;
    uint32_t sides[META_SIDES] = {0};

    for (uint32_t queue = META_QUEUE_NONE + 1; queue < META_QUEUE_COUNT; queue++) {
        in_queues += repair->queues[queue].count;
        if (!meta_queue_is_sound(repair, &repair->queues[queue], queue))
            return false;
    }
    for (uint32_t i = 0; i < repair->nodes_room; i++) {
        const struct meta_repair_node *node = repair->nodes[i];

        for (enum meta_side side = 0; node != NULL && side < META_SIDES; side++) {
            sides[side] += node->sides[side].running;
            for (uint32_t level = 0; level < META_URGENCIES; level++) {
                in_queues += node->sides[side].parked[level].count;
                if (!meta_queue_is_sound(repair, &node->sides[side].parked[level], META_QUEUE_PARKED))
                    return false;
            }
        }
    }
    for (meta_block_no no = 1; no <= repair->map->blocks.used; no++) {
        const struct meta_block *block = meta_repair_block(repair, no);

        if (block->file == NULL)
            continue;
        levels[block->mark >> META_MARK_LEVEL_SHIFT]++;
        running += block->mark & META_MARK_RUNNING;
        queued += block->queue != META_QUEUE_NONE;
        if ((block->queued != 0) != (block->queue != META_QUEUE_NONE))
            return false;
    }
    return queued == in_queues && queued == repair->queued.count && running == repair->running &&
           sides[META_SOURCE] == running && sides[META_TARGET] == running && repair->lost == levels[LEVEL_LOST] &&
           repair->one_copy == levels[LEVEL_ONE] &&
           repair->under == levels[LEVEL_UNDER] + levels[LEVEL_ONE] + levels[LEVEL_LOST];
}
