/*
 * EXPLAIN: for each block of a file why it is not yet whole, and what happens next.
 */
#include "core/base/assert.h"
#include "core/meta/admin/checks_inside.h"
#include "core/meta/admit/admit.h"
#include "core/meta/copies/margin.h"
#include "core/meta/copies/transfers.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/view.h"

#include <stdio.h>

#define BLOCKS_MAX 64 /* of a page: the message's own limit */

struct meta_intent meta_intent_explain(struct dfs_m_explain *body)
{
    return (struct meta_intent){.target = {.path = &body->path, .modes = "r", .past = META_ALSO_PAST}};
}

static bool suggest_starting(const struct dfs_meta *meta, meta_block_no block, struct dfs_w_explain_block *explain)
{
    const bool is_stuck = meta->repair->settled &&
                          meta_blockmap_block(meta->map, block)->queue == META_QUEUE_UNPLACED &&
                          meta->nodes->count - meta->nodes->forgotten > meta_nodes_present(meta->nodes);

    if (is_stuck)
        explain->why = explain->queue =
            dfs_text_of("no data server can accept a replica: start those that are down, add one, or free some space");
    return is_stuck;
}

/* Repair has nothing to do while it expects stopped servers back. */
static void mention_stopped(const struct meta_margin *margin, struct dfs_w_explain_block *explain)
{
    if (margin->access == META_ACCESS_NONE)
        explain->why = explain->queue =
            dfs_text_of("unreadable until its stopped data servers start; see dfs node list");
}

/* Four shards count as one replica, and each further one as another. */
static void mention_shards(struct dfs_meta *meta, uint32_t shards, struct dfs_w_explain_block *explain)
{
    char *words = shards > 0 ? dfs_arena_take(&meta->scratch, DFS_WORDS_BYTES_MAX, 1) : NULL;
    const bool is_same = explain->queue.at == explain->why.at;

    if (words == NULL)
        return;
    (void)snprintf(words, DFS_WORDS_BYTES_MAX, "(erasure-coded, with %u of 6 shards) %.*s", shards,
                   (int)explain->why.count, explain->why.at);
    explain->why = dfs_text_of(words);
    explain->queue = is_same ? explain->why : explain->queue;
}

struct meta_result meta_on_explain(struct dfs_meta *meta, struct meta_request *request,
                                   const struct dfs_m_explain *body)
{
    const struct meta_version *version;
    struct meta_seen seen;
    const enum dfs_status status = meta_version_requested(meta, request, 0, &version, &seen);
    struct dfs_m_explain_page page = {.more = 0};
    uint32_t i = body->first_block;

    if (status != DFS_OK)
        return meta_status(status, NULL);
    page.blocks = dfs_arena_take(&meta->scratch, BLOCKS_MAX, sizeof *page.blocks);
    DFS_ASSERT(page.blocks != NULL);
    for (; i < meta_version_blocks(meta, version) && page.blocks_count < BLOCKS_MAX; i++) {
        struct dfs_w_explain_block *explain = &page.blocks[page.blocks_count++];
        const struct meta_margin margin = meta_margin_of(meta->repair, meta_version_block(meta, version, i), NULL);

        explain->index = i;
        explain->copies = margin.available;
        explain->wanted = version->file.copies_wanted;
        const bool is_idle = meta_block_explain(meta, meta_version_block(meta, version, i), explain);

        if (!suggest_starting(meta, meta_version_block(meta, version, i), explain) && is_idle)
            mention_stopped(&margin, explain);
        mention_shards(meta, margin.shards, explain);
    }
    page.more = i < meta_version_blocks(meta, version);
    return meta_answer(meta, request, &page);
}
