#include "core/meta/copies/doubts.h"

#include "core/base/mem.h"
#include "core/meta/copies/verify.h"
#include "core/meta/server/task.h"

struct meta_doubt {
    struct dfs_list link;
    struct dfs_block_id block;
    uint16_t node;
    uint32_t tries;
    dfs_time_ns due;
};

static void doubts_init(struct dfs_meta *meta)
{
    meta->doubts = dfs_alloc_zero(sizeof *meta->doubts);
    dfs_list_init(&meta->doubts->all);
    meta_rejected_init(&meta->doubts->rejected);
}

static void doubts_close(struct dfs_meta *meta)
{
    struct dfs_list *link;

    while ((link = dfs_list_pop(&meta->doubts->all)) != NULL)
        dfs_free(dfs_container_of(link, struct meta_doubt, link));
    meta_rejected_close(&meta->doubts->rejected);
    dfs_free(meta->doubts);
    meta->doubts = NULL;
}

static void doubt_add(struct dfs_meta *meta, const struct dfs_block_id *block, uint16_t node, uint32_t tries,
                      dfs_duration_ns wait_ns)
{
    struct meta_doubt *doubt = dfs_alloc_zero(sizeof *doubt);
    struct dfs_list *before = &meta->doubts->all;

    *doubt = (struct meta_doubt){.block = *block, .node = node, .tries = tries, .due = meta->fair + wait_ns};
    dfs_list_init(&doubt->link);
    /* New ones are due at once: in front of those that wait for another try. */
    while (before->prev != &meta->doubts->all &&
           dfs_container_of(before->prev, struct meta_doubt, link)->due > doubt->due)
        before = before->prev;
    dfs_list_insert(before, &doubt->link);
    meta->doubts->count++;
}

/* A corrupt replica of a lost block may have been misread, or restored by hand. */
static bool may_recover(const struct dfs_meta *meta, meta_copy_no number)
{
    const struct meta_copy *copy = meta_blockmap_copy(meta->map, number);

    return (copy->flags & (META_COPY_BAD | META_COPY_UNREAD | META_COPY_EXCESS)) == META_COPY_BAD &&
           !copy->stays_closed &&
           meta_blockmap_block(meta->map, meta_copy_block(meta->map, number))->queue == META_QUEUE_LOST;
}

void meta_copy_recheck(struct dfs_meta *meta, meta_copy_no number)
{
    const struct meta_copy *copy = meta_blockmap_copy(meta->map, number);
    struct dfs_block_id id;

    if (!may_recover(meta, number) || (copy->flags & META_COPY_ASKED) != 0 ||
        meta->doubts->count >= meta->config.bounds.doubts)
        return;
    meta_block_id(meta, meta_copy_block(meta->map, number), &id);
    meta_blockmap_flags(meta->map, number, META_COPY_ASKED, 0);
    doubt_add(meta, &id, copy->node, 0, 0);
}

void meta_copy_doubted(struct dfs_meta *meta, meta_block_no number, uint16_t index)
{
    const meta_copy_no copy = meta_blockmap_find(meta->map, number, index);
    struct dfs_block_id id;

    if (copy == 0 || (meta_blockmap_copy(meta->map, copy)->flags & (META_COPY_ASKED | META_COPY_BAD)) != 0)
        return;
    if (meta->doubts->count >= meta->config.bounds.doubts) {
        meta->counters.doubts_dropped++;
        meta_blockmap_flags(meta->map, copy, 0, META_COPY_DOUBTED);
        return;
    }
    meta_block_id(meta, number, &id);
    meta_blockmap_flags(meta->map, copy, META_COPY_ASKED, 0);
    doubt_add(meta, &id, index, 0, 0);
    meta_repair_evaluate(meta->repair, number, META_REPAIR_NEWS, meta->fair);
}

/* The copy in question, or 0: there is nothing to ask any more. */
static meta_copy_no doubted_copy(const struct dfs_meta *meta, const struct dfs_block_id *block, uint16_t node)
{
    const meta_block_no number = meta_block_find(meta, block);
    const meta_copy_no copy = number == 0 ? 0 : meta_blockmap_find(meta->map, number, node);

    return copy != 0 && (meta_blockmap_copy(meta->map, copy)->flags & META_COPY_ASKED) != 0 ? copy : 0;
}

static void doubt_resolved(struct dfs_meta *meta, const struct meta_verify *verify, enum dfs_status status)
{
    const meta_copy_no copy = doubted_copy(meta, &verify->block, verify->node);
    const dfs_duration_ns pause_ns = 2 * meta->config.heartbeat_interval_ns;
    const uint32_t tries = verify->note;
    meta_block_no block;

    DFS_ASSERT(tries < META_DOUBT_TRIES);
    if (copy == 0)
        return;
    block = meta_copy_block(meta->map, copy);
    if (status == DFS_OK) {
        if (may_recover(meta, copy))
            meta_blockmap_flags(meta->map, copy, 0, META_COPY_BAD);
        meta_blockmap_flags(meta->map, copy, META_COPY_VERIFIED, META_COPY_DOUBTED | META_COPY_ASKED);
        meta_repair_evaluate(meta->repair, block, META_REPAIR_NEWS, meta->fair);
        return;
    }
    if (status == DFS_BLOCK_MISSING || status == DFS_NOT_FOUND) {
        meta_copy_gone(meta, copy, META_REPAIR_NEWS);
        return;
    }
    if (status == DFS_BLOCK_CORRUPT) {
        meta_blockmap_flags(meta->map, copy, 0, META_COPY_ASKED);
        meta_copy_is_bad(meta, meta_node_at(meta, verify->node), block, status);
        return;
    }
    /* The server did not answer, is busy, or cannot read the copy. It tries again by itself, and reports the copy if that goes on. */
    if (tries + 1 < META_DOUBT_TRIES) {
        doubt_add(meta, &verify->block, verify->node, tries + 1, pause_ns << tries);
        return;
    }
    /* The answer stays unknown. The copy counts as before, and the next reader may complain again. */
    meta->counters.doubts_dropped++;
    meta_blockmap_flags(meta->map, copy, 0, META_COPY_DOUBTED | META_COPY_ASKED);
    meta_repair_evaluate(meta->repair, block, META_REPAIR_NEWS, meta->fair);
}

static dfs_time_ns doubts_step(struct dfs_meta *meta)
{
    const dfs_duration_ns pause_ns = meta->config.heartbeat_interval_ns;

    meta_rejected_step(meta);
    for (uint32_t left = meta->doubts->count; left > 0; left--) {
        struct meta_doubt *doubt = dfs_container_of(meta->doubts->all.next, struct meta_doubt, link);
        const struct meta_doubt asked = *doubt;
        const meta_copy_no copy = doubted_copy(meta, &doubt->block, doubt->node);

        if (doubt->due > meta->fair)
            return DFS_NEVER;
        DFS_ASSERT(meta->doubts->count > 0);
        dfs_list_remove(&doubt->link);
        meta->doubts->count--;
        dfs_free(doubt);
        if (copy == 0)
            continue;
        if ((meta_room_rights(&meta->nodes->rooms, asked.node) & META_RIGHT_SOURCE) == 0 ||
            !meta_verify_ask(meta, meta_node_at(meta, asked.node), meta_copy_block(meta->map, copy),
                             META_VERIFY_CHECKSUM, doubt_resolved, asked.tries))
            doubt_add(meta, &asked.block, asked.node, asked.tries, pause_ns); /* busy or away: not counted as a try */
    }
    return DFS_NEVER;
}

static dfs_time_ns doubts_deadline(const struct dfs_meta *meta)
{
    const struct dfs_list *first = meta->doubts->all.next;
    const dfs_time_ns due =
        meta->doubts->count == 0 ? DFS_NEVER : dfs_container_of_const(first, struct meta_doubt, link)->due;

    return dfs_time_min(due, meta_rejected_deadline(meta));
}

const struct meta_task meta_doubts_task = {
    .init = doubts_init, .close = doubts_close, .step = doubts_step, .deadline = doubts_deadline};
