/*
 * inventory.c - INVENTORY: a page of the blocks that a joining data server has on its disk.
 *
 * Copies that are in the map are marked. A copy that is new to the map and fits a committed block is added at once.
 * Only the end of a complete inventory removes copies from the map (inventory_end.c). If a single page could do that, a
 * page lost on the way would look like lost blocks.
 */
#include "core/meta/members/inventory.h"

#include "core/base/mem.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/copies/missed.h"
#include "core/meta/copies/unfinished.h"
#include "core/meta/copies/upload_copies.h"
#include "core/meta/members/locate.h"
#include "core/meta/members/members.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/uploads.h"

/* Blocks of earlier epochs, unless a client goes on with their upload. Those that stay are counted, and only some are noted: there may be millions. */
static bool stays_unowned(struct dfs_meta *meta, struct meta_node *node, const struct dfs_block_id *id,
                          uint32_t length_bytes)
{
    uint64_t mark;

    if (meta_deletion_unowned(meta, &id->file, &mark, NULL) == META_UNOWNED_GOES || meta_missed_has(meta, id) ||
        meta_uploads_find(meta->uploads, &id->file) != NULL)
        return false;
    meta->counters.orphans++;
    meta_lost_add(node, mark, length_bytes);
    meta_unfinished_note(meta, node, id, length_bytes, true);
    return true;
}

/* Orphans must not crowd out the replicas of open uploads. Those would be uploaded again, which creates more orphans. */
static void keep_stray(struct dfs_meta *meta, struct meta_node *node, const struct dfs_block_id *id,
                       uint32_t length_bytes)
{
    struct meta_inventory *inventory = node->inventory;

    if (inventory->strays_placed < META_UPLOADS_COPIES_MAX && meta_upload_needs(meta, id, node->index))
        inventory->strays_placed++;
    meta_stray_add(inventory, id, length_bytes, meta->config.bounds.strays + inventory->strays_placed);
}

static void met(struct dfs_meta *meta, struct meta_node *node, const struct dfs_w_stored *stored)
{
    const struct dfs_block_id id = meta_block_of_wire(&stored->block);
    const meta_block_no block = meta_block_reported(meta, &id);

    DFS_ASSERT(!node->inventory->ended);
    node->inventory->count++;
    node->inventory->digest ^= dfs_block_digest(&stored->block, stored->length_bytes);
    if (block == 0) {
        if (!stays_unowned(meta, node, &id, stored->length_bytes))
            keep_stray(meta, node, &id, stored->length_bytes);
    } else if (meta_blockmap_block(meta->map, block)->length_bytes != stored->length_bytes) {
        meta_copy_is_bad(meta, node, block, DFS_BLOCK_CORRUPT);
        if (meta_blockmap_has_room(meta->map, block, node->index))
            (void)meta_blockmap_put(meta->map, block, node->index, META_COPY_SEEN);
    } else {
        meta_copy_here(meta, node, block, META_COPY_SEEN);
    }
}

void meta_on_inventory(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                       const struct dfs_m_inventory *page)
{
    struct meta_node *node = meta_node_of_peer(meta, peer, request);

    if (node == NULL)
        return;
    if (node->inventory == NULL || node->inventory->ended || page->page != node->inventory->pages) {
        meta->counters.inventories_bad++;
        node->control.rejoin_asked = true;
        meta_send_status(meta, peer, request, DFS_STALE_INCARNATION,
                         "part of the data server's list of blocks arrived out of order; the list must be sent again");
        return;
    }
    node->inventory->pages++;
    for (uint32_t i = 0; i < page->blocks_count; i++)
        met(meta, node, &page->blocks[i]);
    /* It goes on listing: its old copies count a while longer. */
    node->counts_until = meta->fair + META_JOINING_INTERVALS * meta->config.heartbeat_interval_ns;
    meta_member_refresh(meta, node, "inventory");
    meta_locate_send(meta, node);
    meta_send_status(meta, peer, request, DFS_OK, NULL);
}
