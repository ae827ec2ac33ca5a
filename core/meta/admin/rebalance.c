/*
 * rebalance.c - REBALANCE: an operator has blocks moved to emptier data servers, ends that, or asks how far it is.
 */
#include "core/meta/admit/admit.h"
#include "core/meta/copies/rebalance.h"

#include "core/base/assert.h"
#include "core/meta/copies/repair.h"
#include "core/meta/nodes/table.h"

struct meta_intent meta_intent_rebalance(struct dfs_m_rebalance *body)
{
    return (struct meta_intent){
        .is_admin = true, .appends = body->action == DFS_REBALANCE_ASK ? META_APPENDS_NOTHING : META_APPENDS_ALWAYS};
}

struct meta_result meta_on_rebalance(struct dfs_meta *meta, struct meta_request *request,
                                     const struct dfs_m_rebalance *body)
{
    const struct meta_rebalance *rebalance = meta->rebalance;
    struct dfs_m_rebalance_done done = {.bytes_per_s = meta_rebalance_rate(meta)};

    if (body->action != DFS_REBALANCE_ASK)
        meta_rebalance_set(meta, body->action == DFS_REBALANCE_BEGIN);
    done.runs = meta_rebalance_runs(meta);
    done.left_bytes = meta_rebalance_look(meta);
    done.moving = meta->repair->moves.count;
    done.moved_blocks = rebalance->moved_blocks;
    done.moved_bytes = rebalance->moved_bytes;
    done.shares = dfs_arena_take(&meta->scratch, DFS_SHARES_MAX, sizeof *done.shares);
    DFS_ASSERT(done.shares != NULL);
    for (uint16_t i = 0; i < meta->nodes->count && done.shares_count < DFS_SHARES_MAX; i++) {
        const struct meta_share *share = &rebalance->shares[i];

        if (share->takes_part)
            done.shares[done.shares_count++] = (struct dfs_w_share){
                .node = meta_node_at(meta, i)->id, .has_bytes = share->has_bytes, .share_bytes = share->share_bytes};
    }
    return meta_answer(meta, request, &done);
}
