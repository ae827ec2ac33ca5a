/*
 * BLOCK_BAD: a reader reports a bad copy. Metadata does not rely on that alone: readers use the copy last until its
 * data server has read it again.
 *
 * A data server cannot see that a sealed copy does not open. So that report stays, whatever the server finds (copies/rejected.h).
 */
#include "core/meta/admit/admit.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/doubts.h"
#include "core/meta/state/layouts.h"
#include "core/meta/tree/view.h"
#include "core/meta/copies/compare.h"

/* Errors that a bad copy can cause. A server that is slow or away is judged by its heartbeats instead. */
static bool blames_copy(uint8_t status)
{
    return status == DFS_BLOCK_MISSING || status == DFS_BLOCK_CORRUPT || status == DFS_IO;
}

struct meta_intent meta_intent_block_bad(struct dfs_m_block_bad *body)
{
    (void)body;
    return (struct meta_intent){0}; /* the scope depends on the block */
}

static void on_proved(struct dfs_meta *meta, const struct meta_comparison *comparison, meta_block_no block)
{
    struct meta_stripe *stripe = block != 0 ? meta_stripe_of(meta->map, block) : NULL;

    (void)comparison;
    if (stripe != NULL)
        stripe->is_doubted = false;
}

/* The reader cannot know which shard is wrong, but a proof finds it. */
static void doubt_shards(struct dfs_meta *meta, meta_block_no block)
{
    struct meta_stripe *stripe = meta_stripe_of(meta->map, block);

    if (stripe == NULL || stripe->is_doubted)
        return;
    stripe->is_doubted = true;
    meta_compare(meta, block, &(struct meta_replica_list){.proves = true}, META_COMPARE_DISPUTE, on_proved, 0);
}

struct meta_result meta_on_block_bad(struct dfs_meta *meta, struct meta_request *request,
                                     const struct dfs_m_block_bad *body)
{
    const struct dfs_block_id id = {
        .file = body->block.file, .index = body->block.index, .generation = body->block.generation};
    const meta_block_no number = meta_block_find(meta, &id);
    const struct meta_version *version = meta_namespace_file(meta->ns, &id.file);
    meta_copy_no copy;
    uint16_t node;

    if (number == 0 || meta_block_is_shard(meta->map, number) || !meta_nodes_find(meta, &body->node, &node))
        return meta_status(DFS_NOT_FOUND,
                           "the report of a corrupt replica was rejected: the block or its data server is unknown");
    /* Versions at other paths may have the block too. The complaint alone changes little: the data server reads the copy. */
    if (version->path != 0 && meta_layouts_holders(meta->layouts, number) == 0 &&
        !meta_claims_may_read(meta, request->peer, version))
        return meta_denied(meta);
    copy = meta_blockmap_find(meta->map, number, node);
    if (copy == 0 && body->stays_closed != 0)
        doubt_shards(meta, number);
    if (copy != 0 && blames_copy(body->status)) {
        if (body->stays_closed != 0 && (version->file.flags & META_FILE_SEALED) != 0)
            meta_rejected_report(meta, copy);
        meta_blockmap_flags(meta->map, copy, META_COPY_DOUBTED, META_COPY_VERIFIED);
        meta_copy_doubted(meta, number, node);
        meta_block_changed(meta, number);
    }
    return meta_status(DFS_OK, NULL);
}
