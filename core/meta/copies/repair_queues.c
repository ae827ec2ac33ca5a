/*
 * repair_queues.c - where blocks wait for their turn: lists through their records, O(1) to enter, to leave and to change.
 */
#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/meta/copies/repair_inside.h"

#include <string.h>

/* Rounds take a small part of the server's time. */
#define ROUND_PAUSE_PER_BLOCK_NS (DFS_MILLISECONDS / 50)

const char *meta_queue_words(enum meta_queue_name queue)
{
    static const char *const words_of[META_QUEUE_COUNT] = {
#define X(name, words) [META_QUEUE_##name] = (words),
        META_QUEUE_MAP(X)
#undef X
    };

    return words_of[queue];
}

/* Lists --------------------------------------------------------------------------------------------------- */

static struct meta_queue *parked_at(const struct meta_repair *repair, struct meta_park park)
{
    return &repair->nodes[park.node]->sides[park.side].parked[park.urgency];
}

static struct meta_queue *queue_of(struct meta_repair *repair, meta_block_no number)
{
    const uint8_t queue = meta_repair_block(repair, number)->queue;

    return queue == META_QUEUE_PARKED ? parked_at(repair, meta_repair_queued(repair, number)->park)
                                      : &repair->queues[queue];
}

void meta_queue_leave(struct meta_repair *repair, meta_block_no number)
{
    struct meta_block *block = meta_repair_block(repair, number);
    const struct meta_queued *queued;
    struct meta_queue *queue;

    if (block->queue == META_QUEUE_NONE)
        return;
    repair->stirred = true;
    queued = meta_repair_queued(repair, number);
    queue = queue_of(repair, number);
    if (queued->prev == 0)
        queue->first = queued->next;
    else
        meta_repair_queued(repair, queued->prev)->next = queued->next;
    if (queued->next == 0)
        queue->last = queued->prev;
    else
        meta_repair_queued(repair, queued->next)->prev = queued->prev;
    DFS_ASSERT(queue->count > 0);
    queue->count--;
    meta_pool_give(&repair->queued, block->queued);
    block->queued = 0;
    block->queue = META_QUEUE_NONE;
}

/* A block that is in no queue: its record. */
static struct meta_queued *queue_enter(struct meta_repair *repair, meta_block_no number, enum meta_queue_name name)
{
    struct meta_block *block = meta_repair_block(repair, number);

    DFS_ASSERT(block->queued == 0 && block->queue == META_QUEUE_NONE);
    repair->stirred = true;
    block->queued = meta_pool_take(&repair->queued);
    block->queue = (uint8_t)name;
    return meta_repair_queued(repair, number);
}

/* To the end of the queue that its record names. */
static void queue_push(struct meta_repair *repair, meta_block_no number, struct meta_queued *queued)
{
    struct meta_queue *queue = queue_of(repair, number);

    queued->prev = queue->last;
    if (queue->last == 0)
        queue->first = number;
    else
        meta_repair_queued(repair, queue->last)->next = number;
    queue->last = number;
    queue->count++;
}

void meta_queue_append(struct meta_repair *repair, meta_block_no number, enum meta_queue_name name, dfs_time_ns due)
{
    struct meta_queued *queued = queue_enter(repair, number, name);

    DFS_ASSERT(name != META_QUEUE_PARKED);
    queued->due = due;
    queue_push(repair, number, queued);
}

void meta_queue_park(struct meta_repair *repair, meta_block_no number, struct meta_park park)
{
    struct meta_queued *queued = queue_enter(repair, number, META_QUEUE_PARKED);

    DFS_ASSERT(park.side < META_SIDES && park.urgency < META_URGENCIES);
    queued->park = park;
    queue_push(repair, number, queued);
}

void meta_queue_move(struct meta_repair *repair, meta_block_no number, enum meta_queue_name to, dfs_time_ns due)
{
    if (meta_repair_block(repair, number)->queue == to)
        return;
    meta_queue_leave(repair, number);
    if (to != META_QUEUE_NONE)
        meta_queue_append(repair, number, to, due);
}

void meta_repair_trim_back(struct meta_repair *repair, meta_block_no number)
{
    struct meta_queue *queue = &repair->queues[META_QUEUE_EXCESS];

    DFS_ASSERT(meta_repair_block(repair, number)->queue == META_QUEUE_TRIMMING);
    meta_queue_leave(repair, number);
    struct meta_queued *queued = queue_enter(repair, number, META_QUEUE_EXCESS);

    queued->due = 0;
    queued->next = queue->first;
    if (queue->first == 0)
        queue->last = number;
    else
        meta_repair_queued(repair, queue->first)->prev = number;
    queue->first = number;
    queue->count++;
}

bool meta_repair_has_backlog(const struct meta_repair *repair)
{
    uint64_t waiting = 0;

    for (enum meta_urgency urgency = 0; urgency < META_URGENCY_SPARE; urgency++) {
        waiting += repair->queues[meta_queue_ready(urgency)].count;
        for (uint32_t i = 0; i < repair->nodes_room; i++) {
            for (enum meta_side side = 0; side < META_SIDES && repair->nodes[i] != NULL; side++)
                waiting += repair->nodes[i]->sides[side].parked[urgency].count;
        }
    }
    return waiting > 0;
}

/* Rounds -------------------------------------------------------------------------------------------------- */

static const enum meta_queue_name resting[] = {META_QUEUE_UNPLACED, META_QUEUE_CROWDED};

void meta_round_begin(struct meta_repair *repair)
{
    for (uint32_t i = 0; i < 2; i++)
        repair->round.left[i] = repair->queues[resting[i]].count;
    for (uint32_t i = 0; i < repair->rooms->count; i++)
        memset(repair->rooms->at[i].awaited_bytes, 0, sizeof repair->rooms->at[i].awaited_bytes);
    repair->round.is_wanted = false;
    repair->stirred = true;
}

void meta_round_ask(struct meta_repair *repair, dfs_time_ns now)
{
    if (repair->queued.count == 0)
        return;
    repair->round.is_wanted = repair->stirred = true;
    repair->round.at = dfs_time_max(repair->round.at, now);
}

void meta_round_tick(struct meta_repair *repair, dfs_time_ns now)
{
    struct meta_round *round = &repair->round;

    if (!round->is_wanted || now < round->at)
        return;
    meta_round_begin(repair);
    round->at =
        now + repair->policy.backoff_ns + ((uint64_t)round->left[0] + round->left[1]) * ROUND_PAUSE_PER_BLOCK_NS;
}

meta_block_no meta_round_next(struct meta_repair *repair)
{
    for (uint32_t i = 0; i < 2; i++) {
        const struct meta_queue *queue = &repair->queues[resting[i]];

        repair->round.left[i] = (uint32_t)dfs_min(repair->round.left[i], queue->count);
        if (repair->round.left[i] > 0) {
            repair->round.left[i]--;
            return queue->first;
        }
    }
    return 0;
}

/* Time ---------------------------------------------------------------------------------------------------- */

bool meta_queue_is_timed(uint32_t queue)
{
    return queue == META_QUEUE_GRACE || (queue >= META_QUEUE_BACKOFF_0 && queue <= META_QUEUE_BACKOFF_5);
}

dfs_time_ns meta_queue_due(const struct meta_repair *repair, uint32_t queue)
{
    const meta_block_no first = repair->queues[queue].first;

    if (first == 0)
        return DFS_NEVER;
    return queue == META_QUEUE_AWAY ? repair->away_until : meta_repair_queued(repair, first)->due;
}

/* For people and tests ------------------------------------------------------------------------------------ */

uint64_t meta_repair_position(const struct meta_repair *repair, meta_block_no number, uint64_t at_most)
{
    const struct meta_block *block = meta_repair_block(repair, number);
    uint64_t position = 1;

    if (block->queue == META_QUEUE_NONE)
        return 0;
    if (meta_queue_is_ready(block->queue)) {
        for (uint32_t queue = META_QUEUE_READY_DISK; queue < block->queue; queue++)
            position += repair->queues[queue].count;
    }
    for (meta_block_no at = meta_repair_queued(repair, number)->prev; at != 0 && at_most > 0; at_most--) {
        position++;
        at = meta_repair_queued(repair, at)->prev;
    }
    return position;
}

bool meta_queue_is_sound(const struct meta_repair *repair, const struct meta_queue *queue, uint32_t name)
{
    meta_block_no previous = 0;
    uint32_t count = 0;

    for (meta_block_no at = queue->first; at != 0; at = meta_repair_queued(repair, at)->next) {
        const struct meta_block *block = meta_repair_block(repair, at);

        if (block->file == NULL || block->queue != name || meta_repair_queued(repair, at)->prev != previous ||
            count++ > queue->count)
            return false;
        if (name == META_QUEUE_PARKED && parked_at(repair, meta_repair_queued(repair, at)->park) != queue)
            return false;
        previous = at;
    }
    return count == queue->count && queue->last == previous;
}
