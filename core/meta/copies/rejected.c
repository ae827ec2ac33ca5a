#include "core/meta/copies/rejected.h"

#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/meta/copies/disputes.h"
#include "core/meta/copies/doubts.h"
#include "core/meta/copies/repair.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/position.h"

/* A report that is not confirmed is sent this many times. */
#define TRIES_MAX 5

struct review {
    struct dfs_list link;
    struct dfs_block_id block;
    uint32_t tries;
    dfs_time_ns due;
};

void meta_rejected_init(struct meta_rejected *rejected)
{
    dfs_list_init(&rejected->reviews);
}

void meta_rejected_close(struct meta_rejected *rejected)
{
    struct dfs_list *link;

    while ((link = dfs_list_pop(&rejected->reviews)) != NULL)
        dfs_free(dfs_container_of(link, struct review, link));
}

static struct dfs_block_id id_of(const struct dfs_meta *meta, meta_block_no number)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);

    return (struct dfs_block_id){.file = block->file->id, .index = block->index, .generation = block->generation};
}

/* 0: its file is gone. */
static meta_block_no block_of(const struct dfs_meta *meta, const struct review *review)
{
    const struct dfs_block_id *id = &review->block;
    const struct meta_version *version = meta_namespace_file(meta->ns, &id->file);

    return version == NULL ? 0 : meta_file_block(meta->map, &version->file, id->index, id->generation);
}

static void tell_server(struct dfs_meta *meta, meta_copy_no copy)
{
    const struct meta_node *node = meta_node_at(meta, meta_blockmap_copy(meta->map, copy)->node);
    const struct dfs_block_id id = id_of(meta, meta_copy_block(meta->map, copy));

    if (node->control.peer != NULL && node->member.present && !node->member.join_pending)
        meta_position_tell_rejected(meta, node->control.peer, &id);
}

static bool has_good_copy(const struct dfs_meta *meta, meta_block_no block)
{
    for (meta_copy_no no = meta_blockmap_first(meta->map, block); no != 0; no = meta_blockmap_next(meta->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

        if (!copy->stays_closed && (copy->flags & (META_COPY_BAD | META_COPY_EXCESS)) == 0)
            return true;
    }
    return false;
}

/* Is there anything from which the rejected copies can be replaced? */
static bool has_other(const struct dfs_meta *meta, meta_block_no block)
{
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, block);
    uint32_t shards = 0;

    for (uint32_t i = 0; stripe != NULL && i < DFS_SHARDS; i++)
        shards += has_good_copy(meta, stripe->shards[i]);
    return has_good_copy(meta, block) || shards >= DFS_SHARDS_NEEDED ||
           (stripe != NULL && has_good_copy(meta, stripe->block));
}

/* Schedules a review, unless the block has no rejected replica or one is scheduled. */
static void review_later(struct dfs_meta *meta, meta_block_no block, uint32_t tries)
{
    bool is_wanted = false;
    bool is_scheduled = false;

    for (meta_copy_no no = meta_blockmap_first(meta->map, block); no != 0; no = meta_blockmap_next(meta->map, no)) {
        struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

        is_wanted = is_wanted || copy->stays_closed;
        is_scheduled = is_scheduled || copy->in_review;
        copy->in_review = copy->stays_closed;
    }
    if (!is_wanted || is_scheduled)
        return;
    struct review *review = dfs_alloc(sizeof *review);

    *review = (struct review){.block = id_of(meta, block), .tries = tries, .due = meta->fair + META_REJECTED_WAIT_NS};
    dfs_list_init(&review->link);
    dfs_list_push(&meta->doubts->rejected.reviews, &review->link);
}

static void update_one(struct dfs_meta *meta, meta_block_no block)
{
    review_later(meta, block, 0);
    if (has_other(meta, block))
        return;
    for (meta_copy_no no = meta_blockmap_first(meta->map, block); no != 0; no = meta_blockmap_next(meta->map, no)) {
        struct meta_copy *copy = meta_blockmap_copy(meta->map, no);
        const uint8_t doubted =
            (copy->flags & META_COPY_ASKED) == 0 ? META_COPY_DOUBTED : 0; /* nobody would clear it */

        if (!copy->is_set_aside || (copy->flags & META_COPY_EXCESS) != 0)
            continue;
        copy->is_set_aside = false;
        meta_blockmap_flags(meta->map, no, 0, META_COPY_BAD | META_COPY_UNREAD | doubted);
    }
}

void meta_rejected_update(struct dfs_meta *meta, meta_block_no block)
{
    meta_dispute_update(meta, block);
    if (meta->map->closed_count == 0)
        return;
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, block);

    update_one(meta, stripe != NULL ? stripe->block : block);
    for (uint32_t i = 0; stripe != NULL && i < DFS_SHARDS; i++)
        update_one(meta, stripe->shards[i]);
}

void meta_rejected_report(struct dfs_meta *meta, meta_copy_no copy)
{
    if (meta_blockmap_copy(meta->map, copy)->stays_closed)
        return;
    meta_blockmap_closed(meta->map, copy, true);
    tell_server(meta, copy);
    meta_rejected_update(meta, meta_copy_block(meta->map, copy));
}

enum dfs_status meta_rejected_keep(struct dfs_meta *meta, meta_block_no block, uint16_t node)
{
    const struct meta_dispute *dispute = meta_dispute_of(meta, block);
    const meta_copy_no kept = meta_blockmap_find(meta->map, block, node);
    uint16_t others[DFS_HOLDERS_MAX];
    uint32_t count = 0;

    DFS_ASSERT(dispute != NULL);
    const uint8_t group = meta_dispute_group(dispute, node);

    if (meta_dispute_is_incomplete(meta, dispute))
        return DFS_UNAVAILABLE;
    if (group == 0 || kept == 0 || !meta_copy_is_comparable(meta_blockmap_copy(meta->map, kept)) ||
        !meta_nodes_serves(meta, node))
        return DFS_NOT_FOUND;
    for (uint32_t i = 0; i < dispute->count; i++) {
        if (meta_dispute_group(dispute, dispute->claims[i].node) != group)
            others[count++] = dispute->claims[i].node;
    }
    for (uint32_t i = 0; i < count; i++) {
        const meta_copy_no other = meta_blockmap_find(meta->map, block, others[i]);

        if (other != 0)
            meta_rejected_report(meta, other);
        else
            meta_dispute_withdraw(meta, block, others[i]);
    }
    return DFS_OK;
}

void meta_rejected_confirm(struct dfs_meta *meta, meta_copy_no copy)
{
    meta_blockmap_closed(meta->map, copy, true);
    meta_blockmap_copy(meta->map, copy)->is_confirmed = true;
    meta_rejected_update(meta, meta_copy_block(meta->map, copy));
}

void meta_rejected_resend(struct dfs_meta *meta, const struct meta_node *node)
{
    dfs_list_each(at, &meta->doubts->rejected.reviews)
    {
        const meta_block_no block = block_of(meta, dfs_container_of(at, struct review, link));
        const meta_copy_no no = block == 0 ? 0 : meta_blockmap_find(meta->map, block, node->index);
        const struct meta_copy *copy = no == 0 ? NULL : meta_blockmap_copy(meta->map, no);

        if (copy == NULL || !copy->stays_closed || copy->is_confirmed)
            continue;
        DFS_MARK(&meta->env, LEADER_REJECTION_RESENT);
        tell_server(meta, no);
    }
}

static void set_aside(struct dfs_meta *meta, meta_copy_no no)
{
    struct meta_copy *copy = meta_blockmap_copy(meta->map, no);
    const struct meta_node *node = meta_node_at(meta, copy->node);
    const struct dfs_trace trace = {.kind = DFS_TRACE_BLOCK_BAD,
                                    .status = DFS_BLOCK_CORRUPT,
                                    .node = node->id,
                                    .name = node->name,
                                    .block = id_of(meta, meta_copy_block(meta->map, no))};

    copy->is_set_aside = true;
    meta_blockmap_flags(meta->map, no, META_COPY_BAD | META_COPY_UNREAD, META_COPY_VERIFIED);
    meta->counters.copies_bad++;
    dfs_trace_put(&meta->env, &trace);
}

static void review_now(struct dfs_meta *meta, meta_block_no block, uint32_t tries)
{
    const bool is_replaceable = has_other(meta, block);
    bool is_confirmed = true;

    for (meta_copy_no no = meta_blockmap_first(meta->map, block); no != 0; no = meta_blockmap_next(meta->map, no)) {
        struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

        copy->in_review = false;
        if (!copy->stays_closed)
            continue;
        if (!copy->is_confirmed)
            tell_server(meta, no);
        is_confirmed = is_confirmed && copy->is_confirmed;
        if (is_replaceable && (copy->flags & (META_COPY_BAD | META_COPY_EXCESS)) == 0)
            set_aside(meta, no);
    }
    if (!is_confirmed && tries + 1 < TRIES_MAX)
        review_later(meta, block, tries + 1);
    meta_repair_evaluate(meta->repair, block, META_REPAIR_NEWS, meta->fair);
}

void meta_rejected_step(struct dfs_meta *meta)
{
    for (uint32_t left = meta->config.bounds.looks; left > 0 && meta_rejected_deadline(meta) <= meta->fair; left--) {
        struct review *review = dfs_container_of(dfs_list_pop(&meta->doubts->rejected.reviews), struct review, link);
        const meta_block_no block = block_of(meta, review);

        if (block != 0)
            review_now(meta, block, review->tries);
        dfs_free(review);
    }
}

dfs_time_ns meta_rejected_deadline(const struct dfs_meta *meta)
{
    const struct dfs_list *reviews = &meta->doubts->rejected.reviews;

    return dfs_list_empty(reviews) ? DFS_NEVER : dfs_container_of_const(reviews->next, struct review, link)->due;
}
