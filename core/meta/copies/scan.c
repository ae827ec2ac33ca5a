#include "core/meta/copies/scan.h"

#include "core/base/mem.h"
#include "core/meta/copies/doubts.h"
#include "core/meta/copies/orphans.h"
#include "core/meta/server/task.h"

/* Init and close ----------------------------------------------------------------------------------------- */

static void scans_init(struct dfs_meta *meta)
{
    meta->scans = dfs_alloc_zero(sizeof *meta->scans);
    dfs_list_init(&meta->scans->nodes);
    dfs_list_init(&meta->scans->recounts);
}

static void scans_close(struct dfs_meta *meta)
{
    DFS_ASSERT(dfs_list_empty(&meta->scans->nodes));
    dfs_free(meta->scans);
    meta->scans = NULL;
}

void meta_node_scan_init(struct meta_node *node)
{
    node->scan = dfs_alloc_zero(sizeof *node->scan);
    node->scan->node = node;
    dfs_list_init(&node->scan->link);
    dfs_list_init(&node->scan->cursor.link);
    dfs_list_init(&node->scan->recount.link);
    dfs_list_init(&node->scan->recount_link);
}

static void recount_end(struct meta_node_scan *scan)
{
    meta_copy_cursor_close(&scan->recount);
    dfs_list_remove(&scan->recount_link);
}

static void scan_end(struct meta_node_scan *scan)
{
    scan->kind = META_SCAN_NONE;
    meta_copy_cursor_close(&scan->cursor);
    dfs_list_remove(&scan->link);
}

void meta_node_scan_close(struct meta_node *node)
{
    scan_end(node->scan);
    recount_end(node->scan);
    dfs_free(node->scan);
    node->scan = NULL;
}

/* Copies of one server ----------------------------------------------------------------------------------- */

static void scan_set(struct dfs_meta *meta, struct meta_node *node, enum meta_scan_kind kind)
{
    DFS_ASSERT(node->scan->node == node);
    node->scan->kind = kind;
    meta_copy_cursor_open(meta, &node->scan->cursor, node->index);
    if (!dfs_list_linked(&node->scan->link))
        dfs_list_push(&meta->scans->nodes, &node->scan->link);
}

void meta_scan_begin(struct dfs_meta *meta, struct meta_node *node, enum meta_scan_kind kind,
                     enum meta_repair_cause cause)
{
    struct meta_node_scan *scan = node->scan;

    DFS_ASSERT(kind == META_SCAN_DROP || kind == META_SCAN_MISSING || kind == META_SCAN_EVALUATE);
    if (kind == META_SCAN_EVALUATE && scan->kind == META_SCAN_DROP)
        return; /* none of its copies counts any more */
    /* The scan of the last server to rejoin outlasts the warm-up, and must not cut another's maintenance short. */
    scan->cause = !meta->nodes->warm && meta->repair->away_until > meta->fair ? META_REPAIR_ABSENT : cause;
    if (kind == META_SCAN_EVALUATE && (scan->kind == META_SCAN_MISSING || scan->kind == META_SCAN_STRAYS)) {
        scan->again = true;
        return;
    }
    scan->again = kind == META_SCAN_MISSING && scan->kind == META_SCAN_EVALUATE;
    scan_set(meta, node, kind);
}

void meta_scan_break_off(struct meta_node *node)
{
    /* What it has not examined is examined by the next scan, or when this incarnation ends. */
    if (node->scan->kind == META_SCAN_MISSING || node->scan->kind == META_SCAN_STRAYS)
        scan_end(node->scan);
}

/* Each returns true when it has come to its end. */
static bool scan_drop(struct dfs_meta *meta, struct meta_node *node, uint32_t count)
{
    meta_copy_no no;

    while ((no = meta_blockmap_node_first(meta->map, node->index)) != 0) {
        if (count-- == 0)
            return false;
        meta_copy_gone(meta, no, node->scan->cause);
    }
    return true;
}

static bool scan_evaluate(struct dfs_meta *meta, struct meta_node_scan *scan, uint32_t count)
{
    while (scan->cursor.at != 0) {
        const meta_block_no block = meta_copy_block(meta->map, scan->cursor.at);

        if (count-- == 0)
            return false;
        scan->cursor.at = meta_blockmap_copy(meta->map, scan->cursor.at)->node_next;
        meta_repair_evaluate(meta->repair, block, scan->cause, meta->fair);
    }
    return true;
}

static bool scan_missing(struct dfs_meta *meta, struct meta_node_scan *scan, uint32_t count)
{
    while (scan->cursor.at != 0) {
        const meta_copy_no no = scan->cursor.at;
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);
        const meta_block_no block = meta_copy_block(meta->map, no);
        const bool seen = (copy->flags & META_COPY_SEEN) != 0 || scan->node->is_early;

        if (count-- == 0)
            return false;
        scan->cursor.at = copy->node_next;
        if (seen) {
            /* Orders of the older incarnation are void, and what was verified then may have changed since. */
            meta_blockmap_flags(meta->map, no, 0, META_COPY_SEEN | META_COPY_EXCESS | META_COPY_VERIFIED);
            meta_repair_evaluate(meta->repair, block, META_REPAIR_NEWS, meta->fair);
            meta_copy_recheck(meta, no);
        } else {
            meta->counters.inventory_missing++;
            meta_copy_gone(meta, no, META_REPAIR_NEWS);
        }
    }
    return true;
}

static bool scan_strays(struct dfs_meta *meta, struct meta_node *node, uint32_t count)
{
    struct meta_inventory *inventory = node->inventory;

    DFS_ASSERT(inventory != NULL && inventory->ended);
    while (inventory->strays_done < inventory->strays_count) {
        const struct meta_stray *stray = &inventory->strays[inventory->strays_done];

        if (count-- == 0)
            return false;
        inventory->strays_done++;
        meta_orphan_met(meta, node, &stray->block, stray->length_bytes, true);
    }
    return true;
}

static bool scan_go_on(struct dfs_meta *meta, struct meta_node *node, uint32_t count)
{
    switch (node->scan->kind) {
    case META_SCAN_DROP:
        return scan_drop(meta, node, count);
    case META_SCAN_EVALUATE:
        return scan_evaluate(meta, node->scan, count);
    case META_SCAN_MISSING:
        if (scan_missing(meta, node->scan, count))
            node->scan->kind = META_SCAN_STRAYS;
        return false;
    case META_SCAN_STRAYS:
        return scan_strays(meta, node, count);
    case META_SCAN_NONE:
        break;
    }
    dfs_unreachable("unexpected block scan type");
}

enum meta_scan_kind meta_scan_step(struct dfs_meta *meta, struct meta_node *node, uint32_t count)
{
    const enum meta_scan_kind kind = node->scan->kind;

    if (!scan_go_on(meta, node, count))
        return META_SCAN_NONE;
    scan_end(node->scan);
    if (node->scan->again) {
        node->scan->again = false;
        scan_set(meta, node, META_SCAN_EVALUATE);
    }
    return kind;
}

struct meta_node *meta_scan_turn(struct dfs_meta *meta)
{
    struct dfs_list *link = dfs_list_pop(&meta->scans->nodes);

    if (link == NULL)
        return NULL;
    dfs_list_push(&meta->scans->nodes, link);
    return dfs_container_of(link, struct meta_node_scan, link)->node;
}

/* Recounts ----------------------------------------------------------------------------------------------- */

void meta_recount_begin(struct dfs_meta *meta, struct meta_node *node)
{
    if (!meta->nodes->warm) /* all blocks are evaluated when startup ends */
        return;
    meta_copy_cursor_open(meta, &node->scan->recount, node->index);
    if (!dfs_list_linked(&node->scan->recount_link))
        dfs_list_push(&meta->scans->recounts, &node->scan->recount_link);
    meta->nodes_stirred = true;
}

static dfs_time_ns recount_step(struct dfs_meta *meta)
{
    struct dfs_list *first = dfs_list_first(&meta->scans->recounts);

    if (first == NULL)
        return DFS_NEVER;
    struct meta_node_scan *scan = dfs_container_of(first, struct meta_node_scan, recount_link);

    for (uint32_t left = meta->config.bounds.walk_slice; left > 0 && scan->recount.at != 0; left--) {
        meta_repair_recount(meta->repair, meta_copy_block(meta->map, scan->recount.at));
        scan->recount.at = meta_blockmap_copy(meta->map, scan->recount.at)->node_next;
    }
    if (scan->recount.at == 0)
        recount_end(scan);
    return meta_task_again_if(meta, !dfs_list_empty(&meta->scans->recounts));
}

bool meta_scans_are_running(const struct dfs_meta *meta)
{
    return meta->scans->block != 0 || !dfs_list_empty(&meta->scans->nodes) || !dfs_list_empty(&meta->scans->recounts);
}

/* All blocks --------------------------------------------------------------------------------------------- */

void meta_scan_blocks_begin(struct dfs_meta *meta)
{
    meta->scans->block = 1;
}

void meta_scan_members(struct dfs_meta *meta)
{
    uint64_t disk = 0;
    bool has_one_disk = true;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        struct meta_node *node = meta->nodes->by_index[i];
        const bool stays = !node->forgotten && !node->member.draining;

        /* The journal has the zone and host of a server that this leader has not met, but not its disk. */
        if (stays && !node->is_located && meta->nodes->warm)
            meta_node_locate(meta->nodes, node);
        meta_room_need(&meta->nodes->rooms, node->index)->is_member = stays && node->is_located;
        if (!stays || !meta_node_has_joined(node))
            continue;
        has_one_disk &= node->disk != 0 && (disk == 0 || disk == node->disk);
        disk = node->disk;
    }
    if (meta_repair_members_changed(meta->repair, has_one_disk) && meta->nodes->warm)
        meta_scan_blocks_begin(meta);
}

/* What no data server has reported by now is missing. */
static dfs_time_ns scan_blocks_step(struct dfs_meta *meta)
{
    struct meta_scans *scans = meta->scans;

    if (scans->block == 0)
        return DFS_NEVER;
    for (uint32_t left = meta->config.bounds.walk_slice; left > 0; left--) {
        if (scans->block > meta->map->blocks.used) {
            scans->block = 0;
            return DFS_NEVER;
        }
        const meta_block_no block = scans->block++;

        if (meta_blockmap_block(meta->map, block)->file != NULL)
            meta_repair_evaluate(meta->repair, block, META_REPAIR_ABSENT, meta->fair);
    }
    return meta->now;
}

const struct meta_task meta_scan_blocks_task = {.init = scans_init, .close = scans_close, .step = scan_blocks_step};

const struct meta_task meta_recount_task = {.step = recount_step};
