/*
 * repair_nodes.c - what each data server can take now, as a source and as a target, and which blocks wait for it.
 */
#include "core/meta/copies/repair_inside.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#define COPIES_MAX 64 /* that a data server sends at a time */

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

static uint32_t side_limit(const struct meta_repair *repair, enum meta_side side)
{
    /* In safe mode one copy for each server: the servers that are left have enough to do. */
    if (repair->held)
        return 1;
    return side == META_SOURCE ? repair->policy.per_source : repair->policy.per_target;
}

static bool is_below_limit(const struct meta_repair *repair, const struct meta_repair_node *node, enum meta_side side)
{
    const struct meta_repair_side *of = &node->sides[side];

    return meta_repair_load(of->running, of->small) < side_limit(repair, side) && of->running < COPIES_MAX;
}

bool meta_repair_side_is_free(const struct meta_repair *repair, const struct meta_repair_node *node,
                              enum meta_side side, dfs_time_ns now)
{
    if ((meta_room_rights(repair->rooms, node->index) & meta_side_right(side)) == 0)
        return true;
    return is_below_limit(repair, node, side) && now >= node->sides[side].free_at;
}

/* Does a block wait for this side of the server that could be copied now? */
static bool side_is_awaited(const struct meta_repair *repair, const struct meta_repair_node *node, enum meta_side side)
{
    for (uint32_t level = 0; level < META_PARK_LEVELS; level++) {
        if (node->sides[side].parked[level].count > 0 && (level == 0 || !repair->held))
            return true;
    }
    return false;
}

/* Wakes the blocks that wait for a server if it has room, or sets the timer for the moment when its bandwidth allows another copy. */
void meta_repair_node_wake(struct meta_repair *repair, struct meta_repair_node *node, dfs_time_ns now)
{
    repair->stirred = true;
    for (enum meta_side side = 0; side < META_SIDES; side++) {
        if (!side_is_awaited(repair, node, side))
            continue;
        if (meta_repair_side_is_free(repair, node, side, now)) {
            if (!dfs_list_linked(&node->wake))
                dfs_list_push(&repair->wakes, &node->wake);
        } else if (is_below_limit(repair, node, side)) {
            if (!dfs_heap_has(&node->timer) || dfs_heap_time(&repair->frees, &node->timer) > node->sides[side].free_at)
                dfs_heap_set(&repair->frees, &node->timer, node->sides[side].free_at);
        }
    }
}

/* Blocks without a target try again, but not all of them at every heartbeat that reports a little more room. */
void meta_repair_room_came_back(struct meta_repair *repair, dfs_time_ns now)
{
    if (repair->queues[META_QUEUE_UNPLACED].count == 0 || repair->unplaced_again)
        return;
    repair->stirred = true;
    repair->unplaced_again = true;
    repair->unplaced_at = dfs_time_max(repair->unplaced_at, now);
}

/* The first block that waits for a server with room; 0: there is none, and the server leaves the list. */
meta_block_no meta_repair_node_waiter(struct meta_repair *repair, struct meta_repair_node *node, dfs_time_ns now,
                                      uint32_t *ret_level)
{
    const uint32_t levels = repair->held ? 1 : META_PARK_LEVELS;

    for (uint32_t level = 0; level < levels; level++) {
        for (enum meta_side side = 0; side < META_SIDES; side++) {
            if (node->sides[side].parked[level].count > 0 && meta_repair_side_is_free(repair, node, side, now)) {
                *ret_level = level;
                return node->sides[side].parked[level].first;
            }
        }
    }
    dfs_list_remove(&node->wake);
    meta_repair_node_wake(repair, node, now); /* the other side may wait for its bandwidth */
    return 0;
}

void meta_repair_room(struct meta_repair *repair, uint16_t index, uint64_t room_bytes, dfs_time_ns now)
{
    struct meta_room *room = meta_room_need(repair->rooms, index);

    if (room_bytes > room->free_bytes)
        meta_repair_room_came_back(repair, now);
    room->free_bytes = room_bytes;
}

void meta_repair_reserve(struct meta_repair *repair, uint16_t index, uint64_t bytes, uint64_t free_bytes,
                         dfs_time_ns now)
{
    struct meta_room *room = meta_room_need(repair->rooms, index);

    if (free_bytes > room->reserve_free_bytes && repair->map->stripes.count > 0)
        meta_repair_room_came_back(repair, now);
    room->reserve_bytes = bytes;
    room->reserve_free_bytes = free_bytes;
}

void meta_repair_fitness(struct meta_repair *repair, uint16_t index, enum meta_verdict fitness, dfs_time_ns now)
{
    if (fitness == meta_room_fitness(repair->rooms, index))
        return;
    meta_room_fitness_set(repair->rooms, index, fitness);
    repair->openings++;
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

/* A throttled source is busy although nothing is running, so the blocks that wait for it count too. */
uint64_t meta_repair_backlog(const struct meta_repair_node *node)
{
    const struct meta_repair_side *side = &node->sides[META_SOURCE];
    uint64_t blocks = side->running;

    for (unsigned level = 0; level < META_PARK_LEVELS; level++)
        blocks += side->parked[level].count;
    return blocks;
}
