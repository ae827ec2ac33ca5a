/*
 * inventory_end.c - INVENTORY_END: the inventory is complete if pages, count and digest say so. Then, some of them in each step, copies that it did not name
 * leave the map, blocks that no file has are examined, and changes that came meanwhile are applied.
 */
#include "core/base/minmax.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/copies/rebalance.h"
#include "core/meta/copies/rejected.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/scan.h"
#include "core/meta/journal/journal.h"
#include "core/meta/members/inventory.h"
#include "core/meta/members/members.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"

/* The inventory is the state as of change N: what is numbered above it comes on top, without a gap. */
static bool apply_early(struct dfs_meta *meta, struct meta_node *node, const struct meta_inventory *inventory)
{
    if (inventory->early_count > 0 && inventory->early_first > node->report.applied + 1)
        return false;
    for (uint32_t i = 0; i < inventory->early_count; i++) {
        if (inventory->early_first + i > node->report.applied)
            meta_change_apply(meta, node, &inventory->early[i], inventory->early_first + i);
    }
    return true;
}

static void complete(struct dfs_meta *meta, struct meta_node *node)
{
    struct meta_inventory *inventory = node->inventory;
    bool whole;

    DFS_ASSERT(inventory->ended && inventory->strays_done == inventory->strays_count && !node->member.inventory_done);
    /* The report of an early server already includes its new blocks. */
    node->report.applied = dfs_max(node->report.applied, inventory->change);
    node->report.digest ^= inventory->digest;
    node->report.blocks = inventory->count + (node->is_early ? node->report.blocks : 0);
    node->member.inventory_done = true;
    if (!inventory->strays_left) /* otherwise uploads have not heard of all their blocks in it */
        node->report.listed = node->member.incarnation;
    meta->counters.inventories++;
    whole = apply_early(meta, node, inventory);
    if (node->control.peer != NULL)
        meta_send_status(meta, node->control.peer, inventory->end_request, whole ? DFS_OK : DFS_STALE_INCARNATION,
                         NULL);
    node->control.rejoin_asked |= !whole;
    if (inventory->strays_left)
        meta_removals_recall_later(meta, node);
    meta_inventory_free(inventory);
    node->inventory = NULL;
    meta_member_refresh(meta, node, "inventory_end");
    meta_rejected_resend(meta, node);
    meta_lost_recall(meta);
    /* Repair has filled other disks in place of the one that was lost, and refills this one only in part. */
    if (node->is_replacement && node->report.blocks == 0 && meta->map->blocks.count > 0 && !meta->journal->blocked)
        meta_rebalance_set(meta, true);
}

bool meta_member_scan(struct dfs_meta *meta, struct meta_node *node)
{
    if (meta_scan_step(meta, node, meta->config.bounds.walk_slice) == META_SCAN_STRAYS)
        complete(meta, node); /* may begin a scan of its own */
    return node->scan->kind == META_SCAN_NONE;
}

void meta_on_inventory_end(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                           const struct dfs_m_inventory_end *end)
{
    struct meta_node *node = meta_node_of_peer(meta, peer, request);
    struct meta_inventory *inventory = node == NULL ? NULL : node->inventory;

    if (node == NULL)
        return;
    if (inventory == NULL || inventory->ended || end->pages != inventory->pages || end->count != inventory->count ||
        end->digest != inventory->digest) {
        meta->counters.inventories_bad++;
        node->control.rejoin_asked = true;
        meta_send_status(meta, peer, request, DFS_STALE_INCARNATION,
                         "the data server's list of blocks has a wrong count or checksum; the list must be sent "
                         "again");
        return;
    }
    inventory->ended = true;
    inventory->change = end->change;
    inventory->end_request = request;
    meta_scan_begin(meta, node, META_SCAN_MISSING, META_REPAIR_NEWS);
    if (!meta_member_scan(meta, node))
        (void)meta_member_scan(meta, node); /* most inventories are done at once */
}
