#include "core/meta/copies/verify.h"

#include "core/base/mem.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/task.h"

#include <string.h>

/* Init and close ----------------------------------------------------------------------------------------- */

static void verifies_init(struct dfs_meta *meta)
{
    meta->verifies = dfs_alloc_zero(sizeof *meta->verifies);
    dfs_list_init(&meta->verifies->free);
    dfs_heap_init(&meta->verifies->timers);
}

static void verifies_close(struct dfs_meta *meta)
{
    struct meta_verifies *verifies = meta->verifies;

    dfs_heap_close(&verifies->timers); /* before the items */
    for (uint32_t i = 0; i < verifies->used; i++)
        dfs_free(verifies->at[i]);
    dfs_free(verifies->at);
    dfs_free(verifies);
    meta->verifies = NULL;
}

void meta_node_verifies_init(struct meta_node *node)
{
    node->verifies = dfs_alloc_zero(sizeof *node->verifies);
    dfs_list_init(&node->verifies->all);
}

void meta_node_verifies_close(struct meta_node *node)
{
    dfs_free(node->verifies);
    node->verifies = NULL;
}

/* Orders ------------------------------------------------------------------------------------------------- */

static struct meta_verify *verify_take(struct meta_verifies *verifies)
{
    struct dfs_list *link = dfs_list_pop(&verifies->free);

    if (link != NULL)
        return dfs_container_of(link, struct meta_verify, free);
    if (verifies->at == NULL)
        verifies->at = dfs_alloc_zero_array(DFS_META_MOST_verifies, sizeof(struct meta_verify *));
    DFS_ASSERT(verifies->used < DFS_META_MOST_verifies);
    struct meta_verify *verify = dfs_alloc_zero(sizeof *verify);

    verify->slot = verifies->used;
    dfs_list_init(&verify->of_node);
    dfs_list_init(&verify->free);
    dfs_heap_item_init(&verify->timer);
    verifies->at[verifies->used++] = verify;
    return verify;
}

bool meta_verify_has_room(struct dfs_meta *meta, const meta_copy_no *copies, uint32_t count)
{
    struct meta_verifies *verifies = meta->verifies;

    verifies->is_full = verifies->running + count > meta->config.bounds.verifies;
    for (uint32_t i = 0; i < count && !verifies->is_full; i++) {
        const struct meta_node *node = meta_node_at(meta, meta_blockmap_copy(meta->map, copies[i])->node);

        verifies->is_full = node->verifies->count >= meta->config.bounds.verifies_per_node;
    }
    return !verifies->is_full;
}

/* NULL: it cannot be ordered now. */
static struct meta_verify *verify_begin(struct dfs_meta *meta, struct meta_node *node, meta_block_no number,
                                        meta_verify_fn ended, uint32_t note)
{
    struct meta_verifies *verifies = meta->verifies;

    if (node->verifies->count >= meta->config.bounds.verifies_per_node ||
        verifies->running >= meta->config.bounds.verifies || node->control.peer == NULL)
        return NULL;
    struct meta_verify *verify = verify_take(verifies);

    DFS_ASSERT(!verify->running);
    verify->generation++;
    verify->node = node->index;
    verify->running = true;
    verify->ended = ended;
    verify->note = note;
    verify->numbers = 0;
    meta_block_id(meta, number, &verify->block);
    dfs_list_push(&node->verifies->all, &verify->of_node);
    node->verifies->count++;
    verifies->running++;
    dfs_heap_set(&verifies->timers, &verify->timer, meta->fair + meta->config.request_timeout_ns);
    return verify;
}

bool meta_verify_ask(struct dfs_meta *meta, struct meta_node *node, meta_block_no number, enum meta_verify_depth depth,
                     meta_verify_fn ended, uint32_t note)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    struct meta_verify *verify = verify_begin(meta, node, number, ended, note);
    struct dfs_m_verify message = {.length_bytes = block->length_bytes, .crc32c = block->crc32c};

    if (verify == NULL)
        return false;
    verify->has_digest = depth != META_VERIFY_CHECKSUM;
    message.is_extended = verify->has_digest;
    message.is_uncached = depth == META_VERIFY_UNCACHED;
    message.block = meta_block_to_wire(&verify->block);
    meta_order_id(meta, verify->slot, verify->generation, &message.operation);
    meta_send(meta, node->control.peer, dfs_link_request(&node->control.peer->link), DFS_MSG_VERIFY, &message);
    return true;
}

bool meta_verify_decode(struct dfs_meta *meta, struct meta_node *node, meta_block_no number,
                        const struct dfs_w_grant *grant, uint8_t numbers, meta_verify_fn ended, uint32_t note)
{
    struct meta_verify *verify = verify_begin(meta, node, number, ended, note);
    struct dfs_m_verify_shards message = {
        .grant = *grant, .crc32c = meta_blockmap_block(meta->map, number)->crc32c, .numbers = numbers};

    if (verify == NULL)
        return false;
    verify->has_digest = true;
    verify->numbers = numbers;
    meta_order_id(meta, verify->slot, verify->generation, &message.operation);
    meta_send(meta, node->control.peer, dfs_link_request(&node->control.peer->link), DFS_MSG_VERIFY_SHARDS, &message);
    return true;
}

/* The one end of every order. */
static void verify_end(struct dfs_meta *meta, struct meta_verify *verify, enum dfs_status status)
{
    struct meta_verifies *verifies = meta->verifies;
    struct meta_node *node = meta_node_at(meta, verify->node);

    DFS_ASSERT(verify->running && node->verifies->count > 0 && verifies->running > 0);
    verify->running = false;
    node->verifies->count--;
    verifies->running--;
    verifies->is_full = false;
    node->verifies->timeouts = status == DFS_TIMEOUT ? node->verifies->timeouts + 1 : 0;
    if (status == DFS_TIMEOUT)
        node->verifies->timed_out_at = meta->fair;
    dfs_list_remove(&verify->of_node);
    dfs_heap_remove(&verifies->timers, &verify->timer);
    if (status == DFS_OK)
        meta->counters.verified++;
    else
        meta->counters.verify_failed++;
    verify->ended(meta, verify, status);
    dfs_list_push(&verifies->free, &verify->free);
}

void meta_verify_answered(struct dfs_meta *meta, const struct meta_node *node, uint32_t slot, uint32_t generation,
                          const struct dfs_m_verify_done *done)
{
    struct meta_verify *verify = slot < meta->verifies->used ? meta->verifies->at[slot] : NULL;

    if (verify == NULL || !verify->running || verify->generation != generation || verify->node != node->index)
        return;
    const bool lacks_digest = done->status == DFS_OK && verify->has_digest && !done->is_extended;

    memcpy(verify->digest, done->digest, sizeof verify->digest);
    verify_end(meta, verify, lacks_digest ? DFS_BAD_REQUEST : (enum dfs_status)done->status);
}

void meta_verify_node_lost(struct dfs_meta *meta, struct meta_node *node)
{
    struct dfs_list *link;

    while ((link = dfs_list_first(&node->verifies->all)) != NULL)
        verify_end(meta, dfs_container_of(link, struct meta_verify, of_node), DFS_UNREACHABLE);
    DFS_ASSERT(node->verifies->count == 0);
}

/* Time --------------------------------------------------------------------------------------------------- */

static dfs_time_ns verify_step(struct dfs_meta *meta)
{
    struct dfs_heap_item *item;

    while ((item = dfs_heap_pop(&meta->verifies->timers, meta->fair)) != NULL) {
        struct meta_verify *verify = dfs_container_of(item, struct meta_verify, timer);

        meta_node_probe(meta, meta_node_at(meta, verify->node));
        verify_end(meta, verify, DFS_TIMEOUT);
    }
    return DFS_NEVER;
}

static dfs_time_ns verify_deadline(const struct dfs_meta *meta)
{
    return dfs_heap_next(&meta->verifies->timers);
}

const struct meta_task meta_verify_task = {
    .init = verifies_init, .close = verifies_close, .step = verify_step, .deadline = verify_deadline};
