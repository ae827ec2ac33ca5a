#include "core/meta/copies/drains.h"

#include "core/base/mem.h"
#include "core/meta/copies/compare.h"
#include "core/meta/copies/repair.h"
#include "core/meta/copies/scan.h"
#include "core/meta/server/task.h"

/* Comparisons at a time for each drained server. */
#define WINDOW 4

/* The pause between two passes grows with the server's replicas, so that passes take about 1% of the time. */
#define PAUSE_NS (500 * DFS_MILLISECONDS)
#define PAUSE_PER_REPLICA_NS (DFS_MILLISECONDS / 100)

struct drain {
    struct dfs_list link;
    uint16_t node;
    struct meta_copy_cursor cursor; /* open during a pass */
    bool is_cancelled;              /* this pass forgets the results, so that a later drain compares again */
    bool awaits_repair;             /* of a block that this pass has seen */
    bool compares;                  /* the last pass saw none; otherwise these reads would slow the copies down */
    uint32_t running;
    dfs_time_ns pass_at; /* fair; DFS_NEVER: a pass is in progress */
};

struct meta_drains {
    struct dfs_list all;
    dfs_time_ns search_at; /* fair. It needs no deadline, because drained servers send heartbeats */
};

static void drains_init(struct dfs_meta *meta)
{
    meta->drains = dfs_alloc_zero(sizeof *meta->drains);
    dfs_list_init(&meta->drains->all);
}

static void drain_free(struct drain *drain)
{
    meta_copy_cursor_close(&drain->cursor);
    dfs_list_remove(&drain->link);
    dfs_free(drain);
}

static void drains_close(struct dfs_meta *meta)
{
    dfs_list_each(at, &meta->drains->all) drain_free(dfs_container_of(at, struct drain, link));
    dfs_free(meta->drains);
    meta->drains = NULL;
}

static struct drain *drain_of(const struct dfs_meta *meta, uint16_t node)
{
    dfs_list_each(at, &meta->drains->all)
    {
        if (dfs_container_of(at, struct drain, link)->node == node)
            return dfs_container_of(at, struct drain, link);
    }
    return NULL;
}

static bool is_drained(const struct meta_node *node)
{
    return node->member.draining && node->member.present;
}

enum meta_drained meta_drained_state(const struct dfs_meta *meta, const struct meta_copy *copy)
{
    const struct meta_node *node = meta_node_at(meta, copy->node);

    if (!is_drained(node) || !meta_copy_is_comparable(copy) || copy->drained == META_DRAINED_COMPARED ||
        copy->drained == META_DRAINED_UNIQUE)
        return META_DRAINED_COMPARED;
    if (node->state == DFS_NODE_MAINTENANCE || !meta_node_has_joined(node))
        return META_DRAINED_INCOMPARABLE;
    return (enum meta_drained)copy->drained;
}

/* The first reading is that of the drained server. */
static enum meta_drained outcome_of(const struct meta_comparison *comparison)
{
    const enum dfs_status own = comparison->readings[0].status;
    bool has_failed = false;

    if (own != DFS_OK)
        return own == DFS_UNREACHABLE ? META_DRAINED_UNCOMPARED : META_DRAINED_INCOMPARABLE;
    for (uint32_t i = 1; i < comparison->count; i++) {
        if (comparison->readings[i].has_digest)
            return META_DRAINED_COMPARED;
        has_failed |= comparison->readings[i].status != DFS_OK;
    }
    return has_failed ? META_DRAINED_UNCOMPARED : META_DRAINED_INCOMPARABLE;
}

static void on_compared(struct dfs_meta *meta, const struct meta_comparison *comparison, meta_block_no block)
{
    struct drain *drain = drain_of(meta, comparison->readings[0].claim.node);

    DFS_ASSERT(drain != NULL && drain->running > 0);
    const meta_copy_no copy = block == 0 ? 0 : meta_blockmap_find(meta->map, block, drain->node);

    drain->running--;
    if (copy != 0)
        meta_blockmap_copy(meta->map, copy)->drained = outcome_of(comparison) & 3u;
}

/* Otherwise the replicas that stay are not all known yet. */
static bool is_repaired(const struct meta_block *block)
{
    return block->queue == META_QUEUE_NONE || block->queue > META_QUEUE_RUNNING;
}

/* Whether a server that stays could take the content of this disputed replica, and none is likely to have it. */
static bool needs_successor(const struct dfs_meta *meta, meta_block_no block, const struct meta_copy *copy)
{
    const struct meta_dispute *dispute = meta_dispute_of(meta, block);
    const uint8_t group = dispute != NULL ? meta_dispute_group(dispute, copy->node) : 0;
    const uint8_t target = META_RIGHT_TARGET | META_RIGHT_STAYS;
    bool has_target = false;

    if (group == 0 || !meta_copy_is_comparable(copy))
        return false;
    for (uint16_t node = 0; node < (uint16_t)meta->nodes->count; node++) {
        const uint8_t rights = meta_room_rights(&meta->nodes->rooms, node);
        const meta_copy_no other = meta_blockmap_find(meta->map, block, node);

        has_target |= other == 0 && (rights & target) == target;
        if (other == 0 || (rights & META_RIGHT_STAYS) == 0 ||
            !meta_copy_is_comparable(meta_blockmap_copy(meta->map, other)))
            continue;
        /* A replica that has not been read yet may be the successor. */
        if (meta_dispute_group(dispute, node) == 0 || meta_dispute_group(dispute, node) == group)
            return false;
    }
    return has_target;
}

/* Returns whether repair is to copy the replica. */
static bool review_successor(struct dfs_meta *meta, const struct drain *drain, meta_block_no block,
                             struct meta_copy *copy)
{
    const bool is_unique = !drain->is_cancelled && needs_successor(meta, block, copy);

    if (is_unique != (copy->drained == META_DRAINED_UNIQUE)) {
        copy->drained = is_unique ? META_DRAINED_UNIQUE : META_DRAINED_COMPARED;
        meta_repair_evaluate(meta->repair, block, META_REPAIR_NEWS, meta->fair);
    }
    return is_unique;
}

static void visit(struct dfs_meta *meta, struct drain *drain, meta_copy_no number)
{
    struct meta_copy *copy = meta_blockmap_copy(meta->map, number);
    const meta_block_no block = meta_copy_block(meta->map, number);

    if (review_successor(meta, drain, block, copy))
        return;
    if (drain->is_cancelled || !is_repaired(meta_blockmap_block(meta->map, block))) {
        copy->drained = META_DRAINED_UNCOMPARED;
        drain->awaits_repair = true;
        return;
    }
    if (!drain->compares || meta_drained_state(meta, copy) != META_DRAINED_UNCOMPARED ||
        (meta_room_rights(&meta->nodes->rooms, drain->node) & (META_RIGHT_SOURCE | META_RIGHT_STAYS)) !=
            META_RIGHT_SOURCE)
        return;
    struct meta_replica_list list = {.count = 1, .at = {number}};

    meta_replica_list_add(meta, block, META_RIGHT_STAYS | META_RIGHT_SOURCE, &list);
    if (list.count == 1)
        return;
    drain->running++;
    meta_compare(meta, block, &list, META_COMPARE_DRAIN, on_compared, 0);
}

/* Returns whether there is more to do at once. */
static bool drain_step(struct dfs_meta *meta, struct drain *drain)
{
    const struct meta_node *node = meta_node_at(meta, drain->node);

    if (drain->pass_at <= meta->fair) {
        drain->pass_at = DFS_NEVER;
        drain->is_cancelled = !is_drained(node);
        meta_copy_cursor_open(meta, &drain->cursor, drain->node);
    }
    /* Until these scans have ended, the queues do not show what repair has yet to do. */
    if (drain->pass_at != DFS_NEVER || node->scan->kind != META_SCAN_NONE || meta->scans->block != 0)
        return false;
    for (uint32_t left = meta->config.bounds.walk_slice; drain->cursor.at != 0 && drain->running < WINDOW; left--) {
        const meta_copy_no number = drain->cursor.at;

        if (left == 0)
            return true;
        drain->cursor.at = meta_blockmap_copy(meta->map, number)->node_next;
        visit(meta, drain, number);
    }
    if (drain->running > 0)
        return false;
    meta_copy_cursor_close(&drain->cursor);
    drain->compares = !drain->awaits_repair;
    drain->awaits_repair = false;
    drain->pass_at = meta->fair + PAUSE_NS + meta_blockmap_node(meta->map, drain->node).count * PAUSE_PER_REPLICA_NS;
    if (drain->is_cancelled)
        drain_free(drain);
    return false;
}

static void search(struct dfs_meta *meta)
{
    meta->drains->search_at = meta->fair + PAUSE_NS;
    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count; i++) {
        if (!is_drained(meta_node_at(meta, i)) || drain_of(meta, i) != NULL)
            continue;
        struct drain *drain = dfs_alloc_zero(sizeof *drain);

        drain->node = i;
        dfs_list_init(&drain->cursor.link);
        dfs_list_push(&meta->drains->all, &drain->link);
    }
}

static dfs_time_ns drains_step(struct dfs_meta *meta)
{
    bool more = false;

    if (meta->nodes->warm && meta->fair >= meta->drains->search_at)
        search(meta);
    dfs_list_each(at, &meta->drains->all) more |= drain_step(meta, dfs_container_of(at, struct drain, link));
    return meta_task_again_if(meta, more);
}

static dfs_time_ns drains_deadline(const struct dfs_meta *meta)
{
    dfs_time_ns next = DFS_NEVER;

    dfs_list_each(at, &meta->drains->all) next = dfs_time_min(next, dfs_container_of(at, struct drain, link)->pass_at);
    return next;
}

const struct meta_task meta_drains_task = {
    .init = drains_init, .close = drains_close, .step = drains_step, .deadline = drains_deadline};
