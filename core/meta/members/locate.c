#include "core/meta/members/locate.h"

#include "core/meta/copies/copymap.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"

static bool lacks_replicas(const struct dfs_meta *meta, meta_block_no number)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    const struct meta_stripe *stripe = block->file != NULL ? meta_stripe_of(meta->map, number) : NULL;
    uint32_t shards = 0;

    for (uint32_t i = 0; stripe != NULL && i < DFS_SHARDS; i++)
        shards += meta_block_good(meta_blockmap_block(meta->map, stripe->shards[i])) > 0;
    return block->file != NULL && shards < DFS_SHARDS &&
           block->copies_count - block->copies_bad < block->file->copies_wanted;
}

void meta_locate_send(struct dfs_meta *meta, struct meta_node *node)
{
    const struct meta_sought *sought = &meta->nodes->sought;
    struct meta_inventory *inventory = node->inventory;
    struct dfs_w_block blocks[DFS_INVENTORY_PAGE_MAX];
    struct dfs_m_locate message = {.blocks = blocks};

    if (!meta_nodes_is_early(meta, node->index) || inventory == NULL || inventory->ended || inventory->is_locating ||
        node->control.peer == NULL)
        return;
    if (sought->count - inventory->sought > META_SOUGHT_MAX)
        inventory->sought = sought->count - META_SOUGHT_MAX;
    while (inventory->sought < sought->count && message.blocks_count < DFS_INVENTORY_PAGE_MAX) {
        const meta_block_no block = sought->blocks[inventory->sought++ % META_SOUGHT_MAX];
        struct dfs_block_id id;

        if (!lacks_replicas(meta, block) || meta_blockmap_find(meta->map, block, node->index) != 0)
            continue;
        meta_block_id(meta, block, &id);
        blocks[message.blocks_count++] = meta_block_to_wire(&id);
    }
    inventory->is_locating = message.blocks_count > 0;
    if (inventory->is_locating)
        meta_send(meta, node->control.peer, dfs_link_request(&node->control.peer->link), DFS_MSG_LOCATE, &message);
}

void meta_locate(struct dfs_meta *meta, const meta_block_no *blocks, uint32_t count)
{
    struct meta_sought *sought = &meta->nodes->sought;
    const uint64_t before = sought->count;

    for (uint32_t i = 0; i < count; i++) {
        if (lacks_replicas(meta, blocks[i]))
            sought->blocks[sought->count++ % META_SOUGHT_MAX] = blocks[i];
    }
    for (uint32_t i = 0; i < meta->nodes->count && sought->count > before; i++)
        meta_locate_send(meta, meta->nodes->by_index[i]);
}

/* Adds only replicas that a later page of the inventory would add. */
void meta_on_located(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_located *body)
{
    struct meta_node *node = peer->node == META_NODE_NONE ? NULL : meta_node_at(meta, peer->node);

    (void)request;
    if (node == NULL || node->inventory == NULL || node->inventory->ended || !node->inventory->is_locating)
        return;
    node->inventory->is_locating = false;
    for (uint32_t i = 0; i < body->blocks_count; i++) {
        const struct dfs_block_id id = meta_block_of_wire(&body->blocks[i].block);
        const meta_block_no number = meta_block_reported(meta, &id);
        const struct meta_block *block = number == 0 ? NULL : meta_blockmap_block(meta->map, number);

        if (block == NULL || block->length_bytes != body->blocks[i].length_bytes)
            continue;
        if (block->copies_count == 0)
            meta_parked_wake(meta);
        meta_copy_here(meta, node, number, 0);
    }
    meta_locate_send(meta, node);
}
