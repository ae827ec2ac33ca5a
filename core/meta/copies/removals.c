#include "core/meta/copies/removals.h"

#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/safety.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/task.h"

/* Between an inventory that named more strays than were kept and the next one. */
#define RECALL_INTERVALS 5

/* Init and close ----------------------------------------------------------------------------------------- */

static void removals_init(struct dfs_meta *meta)
{
    meta->removals = dfs_alloc_zero(sizeof *meta->removals);
    dfs_list_init(&meta->removals->nodes);
    dfs_heap_init(&meta->removals->timers);
}

static void removals_close(struct dfs_meta *meta)
{
    DFS_ASSERT(dfs_list_empty(&meta->removals->nodes));
    dfs_heap_close(&meta->removals->timers);
    dfs_free(meta->removals);
    meta->removals = NULL;
}

void meta_node_removals_init(struct meta_node *node)
{
    struct meta_node_removals *removals = dfs_alloc_zero(sizeof *removals);

    removals->node = node;
    dfs_list_init(&removals->waiting);
    dfs_list_init(&removals->sent);
    dfs_list_init(&removals->link);
    dfs_heap_item_init(&removals->timer);
    node->removals = removals;
}

void meta_node_removals_close(struct dfs_meta *meta, struct meta_node *node)
{
    meta_removals_drop(meta, node);
    DFS_ASSERT(node->removals->count == 0);
    dfs_free(node->removals);
    node->removals = NULL;
}

/* The queue ---------------------------------------------------------------------------------------------- */

static void arrange(struct dfs_meta *meta, struct meta_node *node)
{
    const bool waits = !dfs_list_empty(&node->removals->waiting) && dfs_list_empty(&node->removals->sent) &&
                       !dfs_heap_has(&node->removals->timer);

    meta->nodes_stirred = true;
    if (waits && !dfs_list_linked(&node->removals->link))
        dfs_list_push(&meta->removals->nodes, &node->removals->link);
    else if (!waits)
        dfs_list_remove(&node->removals->link);
}

static void removal_end(struct dfs_meta *meta, struct meta_node *node, struct meta_removal *removal)
{
    DFS_ASSERT(node->removals->count > 0 && meta->removals->count > 0);
    dfs_list_remove(&removal->link);
    node->removals->count--;
    meta->removals->count--;
    dfs_free(removal);
}

static void removal_add(struct dfs_meta *meta, struct meta_node *node, const struct dfs_block_id *block,
                        enum dfs_remove_reason reason, const struct meta_kept *kept)
{
    /* The block map bounds the number of these. Dropping one would force a rejoin, during which repair creates more
     * surplus replicas. */
    const bool is_mapped = reason == DFS_REMOVE_EXCESS || reason == DFS_REMOVE_BAD;
    struct meta_removal *removal;

    if (!node->member.present)
        return;
    if (!is_mapped && node->removals->count >= meta->config.bounds.removals_per_node) {
        node->removals->forgot = true;
        meta->counters.removals_forgotten++;
        return;
    }
    removal = dfs_alloc_zero(sizeof *removal);
    removal->block = *block;
    removal->reason = (uint8_t)reason;
    if (kept != NULL)
        removal->kept = *kept;
    dfs_list_init(&removal->link);
    dfs_list_push(&node->removals->waiting, &removal->link);
    node->removals->count++;
    meta->removals->count++;
    arrange(meta, node);
}

void meta_removal_add(struct dfs_meta *meta, struct meta_node *node, const struct dfs_block_id *block,
                      enum dfs_remove_reason reason)
{
    DFS_ASSERT(reason != DFS_REMOVE_EXCESS);
    removal_add(meta, node, block, reason, NULL);
}

void meta_removal_add_excess(struct dfs_meta *meta, struct meta_node *node, const struct dfs_block_id *block,
                             const struct meta_kept *kept)
{
    DFS_ASSERT(kept->count > 0 && kept->count <= DFS_REPLICAS_MAX);
    removal_add(meta, node, block, DFS_REMOVE_EXCESS, kept);
}

static void drop_list(struct dfs_meta *meta, struct meta_node *node, struct dfs_list *list)
{
    struct dfs_list *link;

    while ((link = dfs_list_first(list)) != NULL)
        removal_end(meta, node, dfs_container_of(link, struct meta_removal, link));
}

void meta_removals_drop(struct dfs_meta *meta, struct meta_node *node)
{
    drop_list(meta, node, &node->removals->waiting);
    drop_list(meta, node, &node->removals->sent);
    node->removals->sent_count = 0;
    node->removals->forgot = false;
    dfs_heap_remove(&meta->removals->timers, &node->removals->timer);
    dfs_list_remove(&node->removals->link);
}

/* Asks for a new inventory when the remembered removals are done: it names the blocks that were not remembered. */
static void recall(struct dfs_meta *meta, struct meta_node *node)
{
    if (!node->removals->forgot || node->removals->count > 0)
        return;
    if (meta->repair->under > 0 && meta->repair->running > 0) { /* a rejoin would abort the server's transfers */
        meta_removals_recall_later(meta, node);
        return;
    }
    node->removals->forgot = false;
    meta_node_ask_rejoin(
        meta, node,
        "the data server must resend its list of blocks, because its queue of pending deletions overflowed");
}

/* Asks for a new inventory after a pause: the next one may have nothing to remove either. */
void meta_removals_recall_later(struct dfs_meta *meta, struct meta_node *node)
{
    node->removals->forgot = true;
    if (node->removals->count == 0)
        dfs_heap_set(&meta->removals->timers, &node->removals->timer,
                     meta->fair + RECALL_INTERVALS * meta->config.heartbeat_interval_ns);
}

/* Puts removals that were sent back to the front of the queue. */
static void take_back(struct meta_node *node)
{
    while (!dfs_list_empty(&node->removals->sent)) {
        struct dfs_list *link = node->removals->sent.prev;

        dfs_list_remove(link);
        dfs_list_push_front(&node->removals->waiting, link);
    }
    node->removals->sent_count = 0;
}

void meta_removals_resend(struct dfs_meta *meta, struct meta_node *node)
{
    take_back(node);
    dfs_heap_remove(&meta->removals->timers, &node->removals->timer);
    arrange(meta, node);
    /* The data server has just sent its inventory. If metadata asked for another one at once, it would only get the same. */
    if (node->removals->forgot)
        meta_removals_recall_later(meta, node);
}

static struct meta_removal *find_sent(struct meta_node *node, const struct dfs_block_id *block)
{
    dfs_list_each(at, &node->removals->sent)
    {
        struct meta_removal *removal = dfs_container_of(at, struct meta_removal, link);

        if (dfs_id_equal(&removal->block.file, &block->file) && removal->block.index == block->index &&
            removal->block.generation == block->generation)
            return removal;
    }
    return NULL;
}

/* A block that is reported after its file was deleted is queued twice. The data server would refuse the second order,
 * and each refusal pauses the whole queue. */
static bool is_repeated(struct meta_node *node, const struct meta_removal *removal)
{
    const struct meta_removal *first = find_sent(node, &removal->block);

    return first != removal && first->reason != DFS_REMOVE_EXCESS;
}

static void send_batch(struct dfs_meta *meta, struct meta_node *node)
{
    struct dfs_w_removal blocks[DFS_REMOVE_PAGE_MAX];
    /* An order grows old: the data server refuses what is left of it when it has sent two heartbeats more. */
    struct dfs_m_remove_block message = {.is_extended = true, .heartbeat = node->member.sequence, .blocks = blocks};

    DFS_ASSERT(dfs_list_empty(&node->removals->sent) && node->removals->sent_count == 0);
    /* The work of one step is bounded, whether they hold or not. */
    for (uint32_t left = meta->config.remove_page; left > 0 && !dfs_list_empty(&node->removals->waiting); left--) {
        struct dfs_list *link = dfs_list_pop(&node->removals->waiting);
        struct meta_removal *removal = dfs_container_of(link, struct meta_removal, link);

        dfs_list_push(&node->removals->sent, link);
        const bool holds = meta_deletion_holds(meta, node, removal);

        if (!holds || is_repeated(node, removal)) {
            if (holds)
                DFS_MARK(&meta->env, LEADER_DELETION_REPEATED);
            removal_end(meta, node, removal);
            continue;
        }
        blocks[message.blocks_count++] =
            (struct dfs_w_removal){.block = meta_block_to_wire(&removal->block), .reason = removal->reason};
        node->removals->sent_count++;
    }
    if (message.blocks_count == 0)
        return;
    node->removals->request = dfs_link_request(&node->control.peer->link);
    meta_send(meta, node->control.peer, node->removals->request, DFS_MSG_REMOVE_BLOCK, &message);
    dfs_heap_set(&meta->removals->timers, &node->removals->timer, meta->fair + meta->config.request_timeout_ns);
}

static void removed(struct dfs_meta *meta, struct meta_node *node, const struct meta_removal *removal)
{
    const meta_block_no block = meta_block_find(meta, &removal->block);
    const meta_copy_no copy = block == 0 ? 0 : meta_blockmap_find(meta->map, block, node->index);

    meta->counters.removals++;
    /* The server's own BLOCK_EVENTS may have come first, and a new copy after it. */
    if (copy != 0 && (meta_blockmap_copy(meta->map, copy)->flags & META_COPY_EXCESS) != 0)
        meta_copy_gone(meta, copy, META_REPAIR_NEWS);
}

/* A surplus copy that the server keeps is a copy as before. Anything else is ordered again after a pause: true. */
static bool refused(struct dfs_meta *meta, struct meta_node *node, const struct meta_removal *removal,
                    enum dfs_status status)
{
    const meta_block_no block = meta_block_find(meta, &removal->block);
    const meta_copy_no copy = block == 0 ? 0 : meta_blockmap_find(meta->map, block, node->index);

    meta->counters.removals_refused++;
    if (removal->reason != DFS_REMOVE_EXCESS || status != DFS_REFUSED)
        return true;
    if (copy != 0) {
        meta_blockmap_flags(meta->map, copy, 0, META_COPY_EXCESS);
        meta_repair_evaluate(meta->repair, block, META_REPAIR_NEWS, meta->fair);
    }
    return false;
}

bool meta_removal_is_sent(struct meta_node *node, const struct dfs_block_id *block)
{
    return find_sent(node, block) != NULL;
}

void meta_removals_done(struct dfs_meta *meta, struct meta_node *node, const struct dfs_m_remove_done *done)
{
    const dfs_duration_ns pause_ns = 5 * meta->config.heartbeat_interval_ns;
    bool again = false;

    node->control.unanswered = 0;
    for (uint32_t i = 0; i < done->blocks_count; i++) {
        const struct dfs_block_id id = meta_block_of_wire(&done->blocks[i].block);
        const enum dfs_status status = (enum dfs_status)done->blocks[i].status;
        /* Answers come in the order of the batch: it is the first. */
        struct meta_removal *removal = find_sent(node, &id);

        if (removal == NULL)
            continue;
        DFS_ASSERT(node->removals->sent_count > 0);
        node->removals->sent_count--;
        if (status == DFS_OK || status == DFS_NOT_FOUND || status == DFS_BLOCK_MISSING) {
            removed(meta, node, removal);
        } else if (refused(meta, node, removal, status)) {
            dfs_list_remove(&removal->link);
            dfs_list_push(&node->removals->waiting, &removal->link);
            again = true;
            continue;
        }
        removal_end(meta, node, removal);
    }
    if (node->removals->sent_count == 0)
        dfs_heap_remove(&meta->removals->timers, &node->removals->timer);
    if (again)
        dfs_heap_set(&meta->removals->timers, &node->removals->timer, meta->fair + pause_ns);
    arrange(meta, node);
    recall(meta, node);
}

static bool takes_orders(const struct dfs_meta *meta, const struct meta_node *node)
{
    return (meta_room_rights(&meta->nodes->rooms, node->index) & META_RIGHT_SOURCE) != 0;
}

static dfs_time_ns removals_step(struct dfs_meta *meta)
{
    struct dfs_heap_item *item;

    while ((item = dfs_heap_pop(&meta->removals->timers, meta->fair)) != NULL) {
        struct meta_node *node = dfs_container_of(item, struct meta_node_removals, timer)->node;

        const bool unanswered = node->removals->sent_count > 0;

        take_back(node);
        arrange(meta, node);
        node->control.unanswered = unanswered ? node->control.unanswered + 1 : 0;
        if (node->control.unanswered >= META_UNANSWERED_MAX)
            meta_node_cut(meta, node);
        else
            recall(meta, node);
    }
    if (meta_deletions_are_held(meta))
        return DFS_NEVER;
    dfs_list_each(at, &meta->removals->nodes)
    {
        struct meta_node *node = dfs_container_of(at, struct meta_node_removals, link)->node;

        if (!takes_orders(meta, node))
            continue;
        send_batch(meta, node);
        arrange(meta, node);
        /* No order was still right, so none was sent. The next inventory may have nothing to remove either, so metadata asks for it later. */
        if (node->removals->forgot && node->removals->count == 0)
            meta_removals_recall_later(meta, node);
    }
    return DFS_NEVER;
}

static dfs_time_ns removals_deadline(const struct dfs_meta *meta)
{
    if (!meta_deletions_are_held(meta)) {
        dfs_list_each(at, &meta->removals->nodes)
        {
            /* Whole batches did not hold: more are waiting. */
            if (takes_orders(meta, dfs_container_of(at, struct meta_node_removals, link)->node))
                return meta->fair;
        }
    }
    return dfs_heap_next(&meta->removals->timers);
}

const struct meta_task meta_removals_task = {
    .init = removals_init, .close = removals_close, .step = removals_step, .deadline = removals_deadline};
