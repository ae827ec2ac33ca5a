/*
 * recheck.c - carries disputes over a restart or failover, so that the status keeps failing. It needs format 7.
 *
 * The journal lists up to META_DISPUTED_MAX disputed blocks. A listed block that has no dispute is compared, and leaves
 * the list if its replicas agree while no server is down.
 */
#include "core/env/marks.h"
#include "core/meta/copies/compare.h"
#include "core/meta/copies/disputes.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/server/task.h"

/* A server may stay down for days, and each comparison reads a whole block. */
#define INCONCLUSIVE_NS (30 * DFS_SECONDS)

static meta_block_no listed_at(const struct dfs_meta *meta, uint32_t index)
{
    const struct dfs_block_id id = meta_block_of_wire(&meta->records->disputed[index]);

    return meta_block_find(meta, &id);
}

static bool is_listed(const struct dfs_meta *meta, meta_block_no block)
{
    for (uint32_t i = 0; i < meta->records->disputed_count; i++)
        if (listed_at(meta, i) == block)
            return true;
    return false;
}

/* Adds the new disputes, and drops deleted blocks and `settled`, which may be 0. */
static void update_list(struct dfs_meta *meta, meta_block_no settled)
{
    struct dfs_w_block blocks[META_DISPUTED_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < meta->records->disputed_count; i++)
        if (listed_at(meta, i) != 0 && listed_at(meta, i) != settled)
            blocks[count++] = meta->records->disputed[i];
    const uint32_t kept = count;

    for (struct dfs_list *at = meta->disputes->all.next; at != &meta->disputes->all && count < META_DISPUTED_MAX;
         at = at->next) {
        const meta_block_no block = dfs_container_of(at, struct meta_dispute, link)->block;
        struct dfs_block_id id;

        meta_block_id(meta, block, &id);
        if (!is_listed(meta, block))
            blocks[count++] = (struct dfs_w_block){id.file, id.index, id.generation};
    }
    if (count == kept && kept == meta->records->disputed_count)
        return;
    meta_append_group(meta);
    meta_append(meta, META_RECORD_DISPUTED, &(struct meta_r_disputed){.blocks = blocks, .blocks_count = count});
}

static bool has_all_reports(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        if (!node->forgotten && (!node->member.present || !node->member.inventory_done || node->store_away))
            return false;
    }
    return true;
}

static void on_compared(struct dfs_meta *meta, const struct meta_comparison *comparison, meta_block_no block)
{
    bool is_conclusive = comparison->note != 0;

    meta->disputes->recheck_at = meta->fair + DFS_SECONDS;
    if (block == 0 || meta_dispute_of(meta, block) != NULL)
        return;
    for (uint32_t i = 0; i < comparison->count; i++)
        is_conclusive &= comparison->readings[i].status == DFS_OK;
    if (is_conclusive)
        update_list(meta, block);
    else
        meta->disputes->recheck_at = meta->fair + INCONCLUSIVE_NS;
}

static dfs_time_ns recheck_deadline(const struct dfs_meta *meta)
{
    const bool has_work = meta->records->disputed_count > 0 || !dfs_list_empty(&meta->disputes->all);

    return has_work && meta->nodes->warm ? meta->disputes->recheck_at : DFS_NEVER;
}

static dfs_time_ns recheck_step(struct dfs_meta *meta)
{
    struct meta_disputes *disputes = meta->disputes;
    struct meta_replica_list list = {.count = 0};

    if (meta->fair < recheck_deadline(meta))
        return DFS_NEVER;
    disputes->recheck_at = meta->fair + DFS_SECONDS;
    update_list(meta, 0);
    if (meta->records->disputed_count == 0)
        return DFS_NEVER;
    const meta_block_no block = listed_at(meta, disputes->recheck_next++ % meta->records->disputed_count);

    meta_replica_list_add(meta, block, 0, &list);
    if (meta_dispute_of(meta, block) != NULL || list.count == 0)
        return DFS_NEVER;
    disputes->recheck_at = DFS_NEVER;
    DFS_MARK(&meta->env, LEADER_DISPUTE_RECHECKED);
    meta_compare(meta, block, &list, META_COMPARE_DISPUTE, on_compared, has_all_reports(meta));
    return DFS_NEVER;
}

const struct meta_task meta_recheck_task = {.step = recheck_step, .deadline = recheck_deadline};
