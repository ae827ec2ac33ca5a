/*
 * repair_nodes.c - what each data server can take now, as a source and as a target, and which blocks wait for it.
 */
#include "core/meta/copies/repair_inside.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/meta/copies/stripe.h"

#define COPIES_MAX 64 /* that a data server sends at a time */

/* The part of a server's activity that each heartbeat replaces. */
#define ACTIVITY_RISE_PART 2
#define ACTIVITY_FALL_PART 8

struct meta_repair_node *meta_repair_node_need(struct meta_repair *repair, uint16_t index)
{
    uint32_t room = repair->nodes_room == 0 ? 16 : repair->nodes_room;

    DFS_ASSERT(index < DFS_NODES_MAX);
    while (room <= index)
        room *= 2;
    if (room != repair->nodes_room) {
        repair->nodes = dfs_realloc_array(repair->nodes, room, sizeof(struct meta_repair_node *));
        for (uint32_t i = repair->nodes_room; i < room; i++)
            repair->nodes[i] = NULL;
        repair->nodes_room = room;
    }
    if (repair->nodes[index] == NULL) {
        struct meta_repair_node *node = dfs_alloc_zero(sizeof *node);

        node->index = index;
        dfs_list_init(&node->sides[META_SOURCE].copies);
        dfs_list_init(&node->sides[META_TARGET].copies);
        dfs_list_init(&node->wake);
        dfs_heap_item_init(&node->timer);
        repair->nodes[index] = node;
    }
    return repair->nodes[index];
}

static uint32_t side_limit(const struct meta_repair *repair, const struct meta_repair_node *node, enum meta_side side,
                           enum meta_urgency urgency)
{
    /* In safe mode, the servers that are left have enough to do. */
    if (repair->held || (urgency == META_URGENCY_IDLE && node->activity > 0))
        return 1;
    return side == META_SOURCE ? repair->policy.per_source : repair->policy.per_target;
}

/* When the server can begin one more copy on this side; DFS_NEVER: another one must end first. */
static dfs_time_ns opens_at(const struct meta_repair *repair, const struct meta_repair_node *node, enum meta_side side,
                            enum meta_urgency urgency)
{
    const struct meta_repair_side *of = &node->sides[side];

    if ((meta_room_rights(repair->rooms, node->index) & meta_side_right(side)) == 0)
        return 0;
    if (meta_repair_load(of->running, of->small) >= side_limit(repair, node, side, urgency) ||
        of->running >= COPIES_MAX)
        return DFS_NEVER;
    return urgency == META_URGENCY_IDLE ? dfs_time_max(of->free_at, node->idle_at) : of->free_at;
}

bool meta_turn_may_use(const struct meta_turn *turn, uint16_t index, enum meta_side side)
{
    return opens_at(turn->repair, turn->repair->nodes[index], side, turn->urgency) <= turn->now;
}

/* Of the most urgent block that waits for this side of the server, and may be copied; META_URGENCIES: there is none. */
static enum meta_urgency first_waiting(const struct meta_repair *repair, const struct meta_repair_node *node,
                                       enum meta_side side)
{
    enum meta_urgency urgency = META_URGENCY_DISK;

    while (urgency < META_URGENCIES && node->sides[side].parked[urgency].count == 0)
        urgency++;
    return repair->held && urgency > META_URGENCY_DISK ? META_URGENCIES : urgency;
}

void meta_repair_node_wake(struct meta_repair *repair, struct meta_repair_node *node, dfs_time_ns now)
{
    repair->stirred = true;
    for (enum meta_side side = 0; side < META_SIDES; side++) {
        const enum meta_urgency urgency = first_waiting(repair, node, side);
        const dfs_time_ns at = urgency < META_URGENCIES ? opens_at(repair, node, side, urgency) : DFS_NEVER;

        if (at <= now && !dfs_list_linked(&node->wake))
            dfs_list_push(&repair->wakes, &node->wake);
        else if (at > now && at != DFS_NEVER &&
                 (!dfs_heap_has(&node->timer) || dfs_heap_time(&repair->frees, &node->timer) > at))
            dfs_heap_set(&repair->frees, &node->timer, at);
    }
}

meta_block_no meta_repair_node_waiter(struct meta_repair *repair, struct meta_repair_node *node, dfs_time_ns now,
                                      enum meta_urgency *ret_urgency)
{
    meta_block_no found = 0;

    *ret_urgency = META_URGENCIES;
    for (enum meta_side side = 0; side < META_SIDES; side++) {
        const enum meta_urgency urgency = first_waiting(repair, node, side);

        if (urgency < *ret_urgency && opens_at(repair, node, side, urgency) <= now) {
            *ret_urgency = urgency;
            found = node->sides[side].parked[urgency].first;
        }
    }
    if (found == 0) {
        dfs_list_remove(&node->wake);
        meta_repair_node_wake(repair, node, now); /* it may wait for its bandwidth */
    }
    return found;
}

void meta_repair_activity(struct meta_repair *repair, uint16_t index, uint32_t operations)
{
    struct meta_repair_node *node = meta_repair_node_need(repair, index);

    if (operations > node->sides[META_SOURCE].running + node->sides[META_TARGET].running)
        node->activity += (META_ACTIVITY_FULL - node->activity + 1) / ACTIVITY_RISE_PART;
    else
        node->activity -= (node->activity + ACTIVITY_FALL_PART - 1) / ACTIVITY_FALL_PART;
}

void meta_repair_room_came_back(struct meta_repair *repair, uint16_t index, dfs_time_ns now)
{
    for (enum meta_use use = 0; use < META_USES; use++) {
        const uint32_t awaited = repair->rooms->at[index].awaited_bytes[use];

        if (awaited > 0 && meta_room_for(repair->rooms, index, use) >= awaited)
            meta_round_ask(repair, now);
    }
}

void meta_repair_frees(struct meta_repair *repair, uint16_t index, dfs_time_ns now)
{
    repair->rooms->at[index].freeing_until = now + 3 * repair->policy.backoff_ns;
}

void meta_repair_room(struct meta_repair *repair, uint16_t index, struct meta_room_report space, dfs_time_ns now)
{
    const struct meta_room before = *meta_room_need(repair->rooms, index);

    meta_room_report(repair->rooms, index, space);
    if (space.rejects_writes != before.reported.rejects_writes)
        meta_round_begin(repair);
    /* Spare pieces are those of irregular blocks. */
    if (repair->rooms->at[index].is_filling && !before.is_filling)
        meta_round_ask(repair, now);
    meta_repair_room_came_back(repair, index, now);
}

void meta_repair_fitness(struct meta_repair *repair, uint16_t index, enum meta_verdict fitness, dfs_time_ns now)
{
    if (fitness == meta_room_fitness(repair->rooms, index))
        return;
    meta_room_fitness_set(repair->rooms, index, fitness);
    repair->openings++;
    meta_round_begin(repair);
    meta_repair_node_wake(repair, meta_repair_node_need(repair, index), now);
}

void meta_repair_flaps(struct meta_repair *repair, uint16_t index, uint32_t flaps)
{
    meta_repair_node_need(repair, index)->flaps = flaps;
}

void meta_repair_packs(struct meta_repair *repair, uint16_t index, bool has_packs)
{
    meta_repair_node_need(repair, index)->has_packs = has_packs;
}

void meta_repair_configure(struct meta_repair *repair, const struct meta_repair_policy *policy, dfs_time_ns now)
{
    const bool has_new_bandwidth = policy->bandwidth_bytes_per_s != repair->policy.bandwidth_bytes_per_s;

    repair->policy = *policy;
    for (uint32_t i = 0; i < repair->nodes_room; i++) {
        struct meta_repair_node *node = repair->nodes[i];

        if (node == NULL)
            continue;
        for (enum meta_side side = 0; side < META_SIDES && has_new_bandwidth; side++)
            node->sides[side].free_at = 0;
        meta_repair_node_wake(repair, node, now);
    }
}

void meta_repair_hold(struct meta_repair *repair, bool held, dfs_time_ns now)
{
    repair->held = held;
    for (uint32_t i = 0; i < repair->nodes_room; i++) {
        if (repair->nodes[i] != NULL)
            meta_repair_node_wake(repair, repair->nodes[i], now);
    }
}

bool meta_repair_may_be_source(const struct meta_repair *repair, const struct meta_copy *copy)
{
    const uint8_t needed = META_RIGHT_SOURCE | META_RIGHT_COUNTS;

    return (copy->flags & (META_COPY_BAD | META_COPY_DOUBTED | META_COPY_EXCESS)) == 0 &&
           meta_repair_node(repair, copy->node) != NULL && (meta_repair_rights_on(repair, copy) & needed) == needed;
}

bool meta_repair_is_drained(const struct meta_repair *repair, meta_block_no number)
{
    for (meta_copy_no no = meta_blockmap_first(repair->map, number); no != 0;
         no = meta_blockmap_next(repair->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(repair->map, no);

        if (meta_copy_counts(repair, copy, META_RIGHT_COUNTS) && !repair->rooms->at[copy->node].is_member)
            return true;
    }
    return false;
}

/* A throttled source is busy although nothing is running, so the blocks that wait for it count too. */
uint64_t meta_repair_backlog(const struct meta_repair_node *node)
{
    const struct meta_repair_side *side = &node->sides[META_SOURCE];
    uint64_t blocks = side->running;

    for (enum meta_urgency urgency = 0; urgency < META_URGENCIES; urgency++)
        blocks += side->parked[urgency].count;
    return blocks;
}
