#include "core/data/member/inventory.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/data/store/block_file.h"
#include "core/data/store/shard_index.h"

void data_inventory_init(struct data_inventory *inventory, struct data_index *index)
{
    *inventory = (struct data_inventory){.index = index};
    dfs_mark_init(&inventory->at, &index->blocks);
}

/* The next block of the inventory, at the mark; NULL when all were listed. */
static struct data_block *next_listed(struct data_inventory *inventory)
{
    struct data_block *block = data_block_behind(&inventory->at);

    while (block != NULL && (block->length_bytes == 0 || block->change > inventory->change))
        block = data_block_next(inventory->index, block);
    return block;
}

static bool send_page(struct data_inventory *inventory, struct dfs_link *control)
{
    uint32_t most = inventory->index->server->config.inventory_page;
    struct dfs_w_stored *stored;
    struct dfs_m_inventory message = {.page = inventory->pages};
    struct data_block *block = next_listed(inventory);

    if (block == NULL)
        return false;
    if (most == 0 || most > DFS_INVENTORY_PAGE_MAX)
        most = DFS_INVENTORY_PAGE_MAX;
    stored = dfs_alloc(most * sizeof stored[0]);
    while (block != NULL && message.blocks_count < most) {
        stored[message.blocks_count++] =
            (struct dfs_w_stored){.block = data_w_block(&block->id), .length_bytes = block->length_bytes};
        dfs_mark_set(&inventory->at, &block->order);
        block = next_listed(inventory);
    }
    DFS_ASSERT(message.blocks_count > 0 && message.blocks_count <= most);
    message.blocks = stored;
    dfs_link_send(control, dfs_link_request(control), DFS_MSG_INVENTORY, &message);
    dfs_free(stored);
    inventory->pages++;
    inventory->unanswered++;
    return true;
}

static void send_end(struct data_inventory *inventory, struct dfs_link *control)
{
    const struct dfs_m_inventory_end message = {
        .pages = inventory->pages, .count = inventory->count, .digest = inventory->digest, .change = inventory->change};

    DFS_ASSERT(next_listed(inventory) == NULL);
    inventory->end_request = dfs_link_request(control);
    dfs_link_send(control, inventory->end_request, DFS_MSG_INVENTORY_END, &message);
}

static bool go_on(struct data_inventory *inventory, struct dfs_link *control)
{
    while (inventory->unanswered < inventory->index->server->config.bounds.inventory_window) {
        if (!send_page(inventory, control)) {
            send_end(inventory, control);
            return true;
        }
    }
    return false;
}

bool data_inventory_begin(struct data_inventory *inventory, struct dfs_link *control)
{
    const struct data_index *index = inventory->index;
    struct data_changes *changes = index->changes;

    dfs_mark_rewind(&inventory->at);
    inventory->pages = 0;
    inventory->unanswered = 0;
    inventory->change = changes->last;
    inventory->count = index->good_count;
    inventory->digest = index->digest;
    changes->inventory_confirmed = false;
    changes->sent = changes->last; /* the inventory covers them */
    return go_on(inventory, control);
}

bool data_inventory_answered(struct data_inventory *inventory, struct dfs_link *control)
{
    if (inventory->unanswered > 0) /* metadata may answer something else of ours */
        inventory->unanswered--;
    return go_on(inventory, control);
}

void data_inventory_ended(struct data_inventory *inventory)
{
    DFS_ASSERT(inventory->change <= inventory->index->changes->last);
    dfs_mark_rewind(&inventory->at);
    data_inventory_report_bad(inventory);
}

void data_on_locate(const struct data_inventory *inventory, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_locate *message = in->body;
    struct dfs_w_stored found[DFS_INVENTORY_PAGE_MAX];
    struct dfs_m_located reply = {.blocks = found};

    for (uint32_t i = 0; i < message->blocks_count; i++) {
        const struct dfs_block_id id = data_block_id(&message->blocks[i]);
        const struct data_block *block = data_block_find(inventory->index, &id);

        if (block == NULL)
            block = data_shard_find(inventory->index, &id, DFS_SHARDS_ALL);
        if (block != NULL && data_block_is_good(block) && !block->removing && block->change <= inventory->change)
            found[reply.blocks_count++] =
                (struct dfs_w_stored){.block = data_w_block(&block->id), .length_bytes = block->length_bytes};
    }
    dfs_link_send(&peer->link, in->request, DFS_MSG_LOCATED, &reply);
}

void data_inventory_report_bad(struct data_inventory *inventory)
{
    struct data_changes *changes = inventory->index->changes;
    struct data_block *block;

    /* Half of the queue stays free for the repairs that follow: an overflow would cause another rejoin. */
    while (2 * (uint64_t)changes->count < changes->server->config.bounds.changes_kept &&
           (block = data_block_behind(&inventory->at)) != NULL) {
        dfs_mark_set(&inventory->at, &block->order);
        if ((block->bad || block->doubt == DATA_DOUBT_TOLD) && block->length_bytes > 0 &&
            block->change <= inventory->change)
            (void)data_change(changes, DFS_CHANGE_BAD, &block->id, block->length_bytes, block->bad ? 0 : DFS_IO);
        else if (block->change <= inventory->change)
            data_block_say_rejected(inventory->index, block);
    }
}
