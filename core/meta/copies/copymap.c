#include "core/meta/copies/copymap.h"

#include "core/base/mem.h"
#include "core/meta/copies/disputes.h"
#include "core/meta/copies/rejected.h"

void meta_copymap_init(struct dfs_meta *meta)
{
    meta->copymap = dfs_alloc_zero(sizeof *meta->copymap);
    dfs_list_init(&meta->copymap->cursors);
}

void meta_copymap_close(struct dfs_meta *meta)
{
    DFS_ASSERT(dfs_list_empty(&meta->copymap->cursors));
    dfs_free(meta->copymap);
    meta->copymap = NULL;
}

/* Cursors ------------------------------------------------------------------------------------------------ */

void meta_copy_cursor_open(struct dfs_meta *meta, struct meta_copy_cursor *cursor, uint16_t node)
{
    DFS_ASSERT(cursor->at == 0 || dfs_list_linked(&cursor->link));
    cursor->at = meta_blockmap_node_first(meta->map, node);
    if (!dfs_list_linked(&cursor->link))
        dfs_list_push(&meta->copymap->cursors, &cursor->link);
}

void meta_copy_cursor_close(struct meta_copy_cursor *cursor)
{
    cursor->at = 0;
    dfs_list_remove(&cursor->link);
}

/* The copy leaves the map: a cursor that stands at it moves on to the next one. */
static void cursors_step_over(struct dfs_meta *meta, meta_copy_no copy)
{
    dfs_list_each(at, &meta->copymap->cursors)
    {
        struct meta_copy_cursor *cursor = dfs_container_of(at, struct meta_copy_cursor, link);

        if (cursor->at == copy)
            cursor->at = meta_blockmap_copy(meta->map, copy)->node_next;
    }
}

/* Ids of blocks ------------------------------------------------------------------------------------------ */

meta_block_no meta_block_find(const struct dfs_meta *meta, const struct dfs_block_id *id)
{
    const struct meta_version *version = meta_namespace_file(meta->ns, &id->file);

    return version == NULL ? 0 : meta_file_block(meta->map, &version->file, id->index, id->generation);
}

meta_block_no meta_block_reported(struct dfs_meta *meta, const struct dfs_block_id *id)
{
    const meta_block_no number = meta_block_find(meta, id);

    if (number != 0 || !dfs_generation_is_shard(id->generation))
        return number;
    const struct dfs_block_id whole = dfs_shard_block(id);
    const meta_block_no block = meta_block_find(meta, &whole);
    const struct meta_stripe *stripe = block != 0 ? meta_stripe_add(meta->map, block) : NULL;

    /* The map had room for this stripe when it was converted. */
    DFS_ASSERT(block == 0 || stripe != NULL);
    if (stripe == NULL)
        return 0;
    meta_repair_evaluate(meta->repair, block, META_REPAIR_LOSS, meta->fair);
    return stripe->shards[dfs_shard_number(id->generation)];
}

void meta_block_id(const struct dfs_meta *meta, meta_block_no number, struct dfs_block_id *ret_id)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);

    DFS_ASSERT(block->file != NULL);
    *ret_id = (struct dfs_block_id){.file = block->file->id, .index = block->index, .generation = block->generation};
}

struct dfs_block_id meta_block_of_wire(const struct dfs_w_block *block)
{
    return (struct dfs_block_id){.file = block->file, .index = block->index, .generation = block->generation};
}

struct dfs_w_block meta_block_to_wire(const struct dfs_block_id *block)
{
    return (struct dfs_w_block){.file = block->file, .index = block->index, .generation = block->generation};
}

/* Copies ------------------------------------------------------------------------------------------------- */

void meta_block_stop_timing(struct dfs_meta *meta, meta_block_no number)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);

    meta_lateness_forget(meta->nodes->late_blocks,
                         dfs_placement_hash(&block->file->id, block->index, block->generation));
}

void meta_copy_gone(struct dfs_meta *meta, meta_copy_no copy, enum meta_repair_cause cause)
{
    const meta_block_no block = meta_copy_block(meta->map, copy);

    DFS_ASSERT(meta_blockmap_copy(meta->map, copy)->here);
    cursors_step_over(meta, copy);
    meta_block_stop_timing(meta, block);
    meta_blockmap_remove(meta->map, copy);
    meta_rejected_update(meta, block);
    meta_repair_evaluate(meta->repair, block, cause, meta->fair);
}

/* A new copy has the bytes of its source. */
static void inherit_rejection(struct dfs_meta *meta, meta_copy_no copy, const struct meta_copying *copying)
{
    const meta_copy_no source = meta_blockmap_find(meta->map, copying->block, copying->source.node);

    meta_blockmap_closed(meta->map, copy, false);
    meta_dispute_withdraw(meta, copying->block, copying->target.node);
    if (source != 0 && !copying->is_computed && meta_blockmap_copy(meta->map, source)->stays_closed)
        meta_rejected_report(meta, copy);
}

void meta_copy_here(struct dfs_meta *meta, struct meta_node *node, meta_block_no block, uint8_t flags)
{
    struct meta_repair *repair = meta->repair;
    const struct meta_copying *copying = meta_repair_find_to(repair, block, node->index);

    if (copying == NULL && !meta_blockmap_has_room(meta->map, block, node->index))
        return; /* the server's next inventory names it again */
    const meta_copy_no copy = meta_blockmap_put(meta->map, block, node->index, flags);

    /* A bad one was written anew; one that could not be read is here all the same. */
    if (copying != NULL || (meta_blockmap_copy(meta->map, copy)->flags & META_COPY_UNREAD) != 0)
        meta_blockmap_flags(meta->map, copy, 0, META_COPY_BAD | META_COPY_UNREAD);
    meta_blockmap_copy(meta->map, copy)->is_set_aside = false;
    if (copying != NULL)
        inherit_rejection(meta, copy, copying);
    meta_rejected_update(meta, block);
    if (copying != NULL)
        meta_repair_finish(repair, copying, DFS_OK, meta->fair);
    else
        meta_repair_evaluate(repair, block, META_REPAIR_NEWS, meta->fair);
}

void meta_copy_is_bad(struct dfs_meta *meta, struct meta_node *node, meta_block_no block, enum dfs_status status)
{
    const uint8_t unread = status == DFS_IO ? META_COPY_UNREAD : 0;
    meta_copy_no copy = meta_blockmap_find(meta->map, block, node->index);
    struct dfs_trace trace = {.kind = DFS_TRACE_BLOCK_BAD, .status = status, .node = node->id, .name = node->name};

    if (!meta_blockmap_has_room(meta->map, block, node->index))
        return;
    if (copy == 0)
        copy = meta_blockmap_put(meta->map, block, node->index, 0);
    meta_blockmap_copy(meta->map, copy)->is_set_aside = false;
    if ((meta_blockmap_copy(meta->map, copy)->flags & (META_COPY_BAD | META_COPY_UNREAD)) == (META_COPY_BAD | unread))
        return;
    meta_blockmap_flags(meta->map, copy, META_COPY_BAD | unread,
                        META_COPY_DOUBTED | META_COPY_VERIFIED | (META_COPY_UNREAD ^ unread));
    meta_rejected_update(meta, block);
    meta->counters.copies_bad++;
    meta_block_id(meta, block, &trace.block);
    dfs_trace_put(&meta->env, &trace);
    meta_repair_evaluate(meta->repair, block, META_REPAIR_NEWS, meta->fair);
}

/* Blocks ------------------------------------------------------------------------------------------------- */

void meta_block_changed(struct dfs_meta *meta, meta_block_no block)
{
    meta_repair_evaluate(meta->repair, block, META_REPAIR_NEWS, meta->fair);
}

void meta_block_awaited(struct dfs_meta *meta, meta_block_no block)
{
    meta_repair_evaluate(meta->repair, block, META_REPAIR_LOSS, meta->fair);
}

static void forget_one(struct dfs_meta *meta, meta_block_no block)
{
    meta_dispute_forget(meta, block);
    meta_repair_forget(meta->repair, block, meta->fair);
}

/* They go at once, or a cursor could later step onto one of them from a copy of another block of the file. */
static void drop_copies(struct dfs_meta *meta, meta_block_no block)
{
    for (meta_copy_no no; (no = meta_blockmap_stored_next(meta->map, block, 0)) != 0;) {
        cursors_step_over(meta, no);
        meta_blockmap_remove(meta->map, no);
    }
}

void meta_stripe_forget(struct dfs_meta *meta, const struct meta_stripe *stripe)
{
    for (uint32_t i = 0; i < DFS_SHARDS; i++)
        forget_one(meta, stripe->shards[i]);
}

void meta_block_forget(struct dfs_meta *meta, meta_block_no block)
{
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, block);

    if (stripe != NULL)
        meta_stripe_forget(meta, stripe);
    forget_one(meta, block);
    drop_copies(meta, block);
}
