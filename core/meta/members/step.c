#include "core/meta/members/step.h"

#include "core/base/mem.h"
#include "core/meta/copies/compare.h"
#include "core/meta/copies/deep.h"
#include "core/meta/copies/doubts.h"
#include "core/meta/copies/drains.h"
#include "core/meta/copies/rebalance.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/scan.h"
#include "core/meta/copies/transfers.h"
#include "core/meta/copies/trim.h"
#include "core/meta/copies/verify.h"
#include "core/meta/members/inventory.h"
#include "core/meta/members/key_rotation.h"
#include "core/meta/members/members.h"
#include "core/meta/copies/recheck.h"
#include "core/meta/copies/conversions.h"

void meta_members_init(struct dfs_meta *meta)
{
    meta->wake = dfs_alloc_zero(sizeof *meta->wake);
}

void meta_members_close(struct dfs_meta *meta)
{
    dfs_free(meta->wake);
    meta->wake = NULL;
}

void meta_members_start(struct dfs_meta *meta)
{
    DFS_ASSERT(meta_is_serving(meta) && !meta->nodes->warm);
    meta->nodes_stirred = true;
    meta->transfers->rate_at = meta->fair;
    meta_key_rotation_start(meta);
    meta_safety_start(meta);
}

/* In fair time. */
static dfs_time_ns next_deadline(const struct dfs_meta *meta)
{
    dfs_time_ns fair = dfs_heap_next(&meta->nodes->timers);

    fair = dfs_time_min(fair, meta_safety_deadline(meta));
    fair = dfs_time_min(fair, meta->keys->due);
    fair = dfs_time_min(fair, meta_repair_deadline(meta->repair));
    fair = dfs_time_min(fair, meta_verify_deadline(meta));
    fair = dfs_time_min(fair, meta_doubts_deadline(meta));
    fair = dfs_time_min(fair, meta_trim_deadline(meta));
    fair = dfs_time_min(fair, meta_drains_deadline(meta));
    fair = dfs_time_min(fair, meta_compare_deadline(meta));
    fair = dfs_time_min(fair, meta_recheck_deadline(meta));
    fair = dfs_time_min(fair, meta_rebalance_deadline(meta));
    fair = dfs_time_min(fair, meta_conversions_deadline(meta));
    return dfs_time_min(fair, meta_removals_deadline(meta));
}

static dfs_time_ns wake_at(const struct dfs_meta *meta)
{
    const struct meta_nodes *nodes = meta->nodes;
    dfs_time_ns mono = meta_mono(meta, meta->wake->next);

    /* Metadata notices a stall of its own only in a step that was asked for and came late. So it asks for one often while it judges the silence of others. */
    if (nodes->count > nodes->states[DFS_NODE_EVICTED])
        mono = dfs_time_min(mono, meta->now + meta->config.heartbeat_interval_ns / 4);
    /* An overdue deadline is unfinished work, not a stall. */
    return dfs_time_max(mono, meta->now);
}

static bool scans_step(struct dfs_meta *meta)
{
    struct meta_node *node = meta_scan_turn(meta);

    if (node == NULL)
        return false;
    (void)meta_member_scan(meta, node);
    return !dfs_list_empty(&meta->scans->nodes);
}

/* Evaluates everything. Returns whether there is more to do at once. */
static bool evaluate(struct dfs_meta *meta)
{
    struct dfs_heap_item *item;
    bool more = false;

    while ((item = dfs_heap_pop(&meta->nodes->timers, meta->fair)) != NULL)
        meta_member_refresh(meta, dfs_container_of(item, struct meta_node, timer), "timeout");
    if (meta_safety_step(meta)) {
        meta_scan_blocks_begin(meta);
        for (uint32_t i = 0; i < meta->nodes->count; i++) {
            if (meta_nodes_is_early(meta, (uint16_t)i)) /* it stops being a target */
                meta_member_refresh(meta, meta->nodes->by_index[i], "timeout");
        }
    }
    meta_transfers_measure(meta);
    meta_key_rotation_step(meta);
    more |= scans_step(meta);
    more |= meta_scan_blocks_step(meta);
    more |= meta_recount_step(meta);
    more |= meta_rebalance_step(meta);
    more |= meta_conversions_step(meta);
    more |= meta_transfers_step(meta);
    meta_verify_step(meta);
    meta_doubts_step(meta);
    meta_trim_step(meta);
    more |= meta_drains_step(meta);
    more |= meta_deep_checks_step(meta);
    meta_recheck_step(meta);
    more |= meta_compare_step(meta);
    meta_removals_step(meta);
    return more;
}

dfs_time_ns meta_members_step(struct dfs_meta *meta)
{
    struct meta_wake *wake = meta->wake;

    /* Nearly all steps of a busy server are about files and change nothing for data servers. */
    if (!meta->nodes_stirred && !meta->repair->stirred && meta->fair < wake->due)
        return wake_at(meta);
    meta->nodes_stirred = false;
    meta->repair->stirred = false;
    if (evaluate(meta)) {
        meta->nodes_stirred = true;
        return meta->now;
    }
    wake->next = next_deadline(meta);
    wake->due = dfs_time_min(wake->next, meta_transfers_measure_at(meta));
    return wake_at(meta);
}
