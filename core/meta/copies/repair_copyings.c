/*
 * repair_copyings.c - copies under way: each uses one side of two data servers, and has a deadline.
 */
#include "core/meta/copies/repair_inside.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

static struct meta_copying *copying_of(struct dfs_list *link)
{
    return dfs_container_of(link, struct meta_copying, all);
}

static struct meta_copying *copying_take(struct meta_repair *repair)
{
    struct dfs_list *link = dfs_list_pop(&repair->free);

    if (link != NULL)
        return copying_of(link);
    if (repair->copyings_used == repair->copyings_room) {
        repair->copyings_room = repair->copyings_room == 0 ? 64 : 2 * repair->copyings_room;
        repair->copyings = dfs_realloc_array(repair->copyings, repair->copyings_room, sizeof(struct meta_copying *));
    }
    struct meta_copying *copying = dfs_alloc_zero(sizeof *copying);

    DFS_ASSERT(repair->copyings_used < repair->copyings_room);
    copying->slot = repair->copyings_used;
    dfs_list_init(&copying->all);
    dfs_list_init(&copying->source.of_node);
    dfs_list_init(&copying->target.of_node);
    dfs_heap_item_init(&copying->timer);
    repair->copyings[repair->copyings_used++] = copying;
    return copying;
}

static dfs_duration_ns transfer_ns(uint64_t bytes, uint64_t bytes_per_s)
{
    return bytes / bytes_per_s * DFS_SECONDS + bytes % bytes_per_s * DFS_SECONDS / bytes_per_s;
}

/* On a server that always has clients, idle copies get the least bandwidth that still helps. */
static dfs_duration_ns idle_pause_ns(const struct meta_repair_node *node, uint32_t length_bytes)
{
    return transfer_ns(length_bytes, META_COPY_SLOWEST_BYTES_PER_S) / META_ACTIVITY_FULL * node->activity /
           META_ACTIVITY_FULL * node->activity;
}

static void end_begin(struct meta_repair *repair, struct meta_copying *copying, enum meta_side side, uint16_t index,
                      dfs_time_ns now)
{
    struct meta_copying_end *end = side == META_SOURCE ? &copying->source : &copying->target;
    struct meta_repair_node *node = repair->nodes[index];
    struct meta_repair_side *of = &node->sides[side];

    end->node = index;
    dfs_list_push(&of->copies, &end->of_node);
    of->running++;
    if (repair->policy.bandwidth_bytes_per_s > 0)
        of->free_at =
            dfs_time_max(of->free_at, now) + transfer_ns(copying->length_bytes, repair->policy.bandwidth_bytes_per_s);
    if (copying->is_idle)
        node->idle_at = now + idle_pause_ns(node, copying->length_bytes);
}

static void end_end(struct meta_repair *repair, struct meta_copying_end *end, enum meta_side side, dfs_time_ns now)
{
    struct meta_repair_node *node = repair->nodes[end->node];

    DFS_ASSERT(node->sides[side].running > 0);
    dfs_list_remove(&end->of_node);
    node->sides[side].running--;
    meta_repair_node_wake(repair, node, now);
}

static void count_small(struct meta_repair *repair, const struct meta_copying *copying, uint32_t change)
{
    if (!copying->is_small)
        return;
    repair->small += change;
    repair->nodes[copying->source.node]->sides[META_SOURCE].small += change;
    repair->nodes[copying->target.node]->sides[META_TARGET].small += change;
}

struct meta_copying *meta_copying_begin(struct meta_repair *repair, meta_block_no number, uint16_t source,
                                        uint16_t target, bool is_idle, dfs_time_ns now)
{
    struct meta_block *block = meta_repair_block(repair, number);
    struct meta_copying *copying = copying_take(repair);

    DFS_ASSERT((block->mark & META_MARK_RUNNING) < DFS_REPLICAS_MAX && copying->block == 0);
    block->mark++;
    copying->generation++;
    copying->block = number;
    copying->length_bytes = block->length_bytes;
    copying->is_idle = is_idle;
    dfs_list_push(&repair->all, &copying->all);
    repair->running++;
    end_begin(repair, copying, META_SOURCE, source, now);
    end_begin(repair, copying, META_TARGET, target, now);
    copying->is_small = block->length_bytes < DFS_BLOCK_BYTES_MIN && repair->nodes[source]->has_packs &&
                        repair->nodes[target]->has_packs;
    count_small(repair, copying, 1);
    meta_room_reserve(repair->rooms, target, block->length_bytes);
    dfs_heap_set(&repair->deadlines, &copying->timer,
                 now + repair->policy.timeout_ns + transfer_ns(block->length_bytes, META_COPY_SLOWEST_BYTES_PER_S));
    return copying;
}

void meta_copying_end(struct meta_repair *repair, struct meta_copying *copying, enum dfs_status status, dfs_time_ns now)
{
    struct meta_block *block = meta_repair_block(repair, copying->block);

    DFS_ASSERT((block->mark & META_MARK_RUNNING) > 0 && repair->running > 0);
    repair->ended(repair->ctx, copying, status);
    block->mark--;
    repair->running--;
    count_small(repair, copying, (uint32_t)-1);
    meta_room_release(repair->rooms, copying->target.node, copying->length_bytes);
    if (status == DFS_OK)
        repair->rooms->at[copying->target.node].copied_bytes += copying->length_bytes;
    dfs_heap_remove(&repair->deadlines, &copying->timer);
    dfs_list_remove(&copying->all);
    end_end(repair, &copying->source, META_SOURCE, now);
    end_end(repair, &copying->target, META_TARGET, now);
    copying->block = 0;
    dfs_list_push(&repair->free, &copying->all);
    meta_repair_room_came_back(repair, copying->target.node, now);
}

struct meta_copying *meta_copying_newest(const struct meta_repair *repair, meta_block_no block)
{
    for (struct dfs_list *at = repair->all.prev; at != &repair->all; at = at->prev) {
        if (copying_of(at)->block == block)
            return copying_of(at);
    }
    dfs_unreachable("expected a running transfer of this block, but found none");
}

const struct meta_copying *meta_repair_find(const struct meta_repair *repair, uint32_t slot, uint32_t generation)
{
    if (slot >= repair->copyings_used)
        return NULL;
    const struct meta_copying *copying = repair->copyings[slot];

    return copying->block != 0 && copying->generation == generation ? copying : NULL;
}

const struct meta_copying *meta_repair_find_to(const struct meta_repair *repair, meta_block_no block, uint16_t target)
{
    const struct meta_repair_node *node = meta_repair_node(repair, target);

    if (node == NULL || node->sides[META_TARGET].running == 0 ||
        (meta_repair_block(repair, block)->mark & META_MARK_RUNNING) == 0)
        return NULL;
    for (const struct dfs_list *at = node->sides[META_TARGET].copies.next; at != &node->sides[META_TARGET].copies;
         at = at->next) {
        const struct meta_copying *copying = dfs_container_of_const(at, struct meta_copying, target.of_node);

        if (copying->block == block)
            return copying;
    }
    return NULL;
}
