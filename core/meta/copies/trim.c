/*
 * trim.c - see trim.h for the rule.
 */
#include "core/meta/copies/trim.h"

#include "core/base/mem.h"
#include "core/meta/copies/compare.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/replication.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/verify.h"
#include "core/meta/copies/stripe.h"
#include "core/meta/server/task.h"

struct meta_trim {
    bool running;
    struct dfs_block_id block;
    struct meta_kept keep;
};

static void trims_init(struct dfs_meta *meta)
{
    meta->trims = dfs_alloc_zero(sizeof *meta->trims);
    meta->trims->at = dfs_alloc_zero_array(DFS_META_MOST_trims, sizeof *meta->trims->at);
}

static void trims_close(struct dfs_meta *meta)
{
    dfs_free(meta->trims->at);
    dfs_free(meta->trims);
    meta->trims = NULL;
}

static struct meta_trim *trim_free(const struct dfs_meta *meta, uint32_t *ret_slot)
{
    for (uint32_t i = 0; i < DFS_META_MOST_trims; i++) {
        if (!meta->trims->at[i].running) {
            *ret_slot = i;
            return &meta->trims->at[i];
        }
    }
    return NULL;
}

static void trim_end(struct dfs_meta *meta, struct meta_trim *trim)
{
    const meta_block_no block = meta_block_find(meta, &trim->block);

    DFS_ASSERT(trim->running && meta->trims->running > 0);
    trim->running = false;
    meta->trims->running--;
    if (block != 0)
        meta_repair_trim_end(meta->repair, block, meta->fair);
}

static void trim_give_up(struct dfs_meta *meta, struct meta_trim *trim)
{
    meta->counters.trims_given_up++;
    trim_end(meta, trim);
}

struct choice {
    const struct dfs_meta *meta;
    const struct meta_trim *trim;
};

/* Was this replica chosen to stay, in the present incarnation of its server? */
static bool was_chosen(const void *ctx, meta_copy_no copy)
{
    const struct dfs_meta *meta = ((const struct choice *)ctx)->meta;
    const struct meta_trim *trim = ((const struct choice *)ctx)->trim;
    const struct meta_node *node = meta_node_at(meta, meta_blockmap_copy(meta->map, copy)->node);

    for (uint32_t i = 0; i < trim->keep.count; i++) {
        if (trim->keep.nodes[i] == node->index && trim->keep.incarnations[i] == node->member.incarnation)
            return true;
    }
    return false;
}

/* A rejected replica is expected to differ. Any other must have been read, and its server not have restarted since. */
static bool may_go(const struct dfs_meta *meta, const struct meta_comparison *comparison, meta_copy_no number)
{
    const struct meta_copy *copy = meta_blockmap_copy(meta->map, number);

    for (uint32_t i = 0; i < comparison->count; i++) {
        const struct meta_reading *reading = &comparison->readings[i];

        if (reading->claim.node == copy->node && reading->status == DFS_OK &&
            reading->incarnation == meta_node_at(meta, copy->node)->member.incarnation)
            return true;
    }
    return copy->stays_closed;
}

static void order_away(struct dfs_meta *meta, const struct meta_trim *trim, meta_copy_no copy)
{
    struct meta_node *node = meta_node_at(meta, meta_blockmap_copy(meta->map, copy)->node);
    const struct dfs_trace trace = {
        .kind = DFS_TRACE_TRIMMED, .node = node->id, .name = node->name, .block = trim->block};

    meta_blockmap_flags(meta->map, copy, META_COPY_EXCESS, 0);
    meta_removal_add_excess(meta, node, &trim->block, &trim->keep);
    meta_repair_frees(meta->repair, node->index, meta->fair);
    meta->counters.trimmed++;
    dfs_trace_put(&meta->env, &trace);
}

static bool are_kept_intact(const struct meta_trim *trim, const struct meta_comparison *comparison)
{
    for (uint32_t i = 0; i < trim->keep.count; i++) {
        if (comparison->readings[i].status != DFS_OK)
            return false;
    }
    return true;
}

/* If the digests differ, the block has left the queue TRIMMING by now. */
static void trim_finish(struct dfs_meta *meta, const struct meta_comparison *comparison, meta_block_no block)
{
    struct meta_trim *trim = &meta->trims->at[comparison->note];
    const struct meta_kept_test chosen = {was_chosen, &(struct choice){meta, trim}};
    struct meta_trim_plan plan;
    bool has_trimmed = false;

    if (block == 0 || !are_kept_intact(trim, comparison) || meta_deletions_are_held(meta) ||
        meta_blockmap_block(meta->map, block)->queue != META_QUEUE_TRIMMING ||
        !meta_repair_trim_plan(meta->repair, block, &chosen, &plan) || plan.keep_count != trim->keep.count) {
        trim_give_up(meta, trim);
        return;
    }
    trim->keep.is_short = plan.keep_count < meta_block_wanted(meta->map, block);
    for (uint32_t i = 0; i < plan.keep_count; i++)
        meta_blockmap_flags(meta->map, plan.keep[i], META_COPY_VERIFIED, 0);
    for (uint32_t i = 0; i < plan.victims_count; i++) {
        if (!may_go(meta, comparison, plan.victims[i]))
            continue;
        order_away(meta, trim, plan.victims[i]);
        has_trimmed = true;
    }
    if (has_trimmed)
        trim_end(meta, trim);
    else
        trim_give_up(meta, trim);
}

/* Those that stay come first. */
static struct meta_replica_list replicas_to_read(const struct dfs_meta *meta, const struct meta_trim_plan *plan)
{
    struct meta_replica_list list = {.count = 0};

    DFS_ASSERT(plan->keep_count + plan->victims_count <= DFS_HOLDERS_MAX);
    for (uint32_t i = 0; i < plan->keep_count; i++)
        list.at[list.count++] = plan->keep[i];
    for (uint32_t i = 0; i < plan->victims_count; i++) {
        if (!meta_blockmap_copy(meta->map, plan->victims[i])->stays_closed)
            list.at[list.count++] = plan->victims[i];
    }
    return list;
}

static void trim_begin(struct dfs_meta *meta, struct meta_trim *trim, uint32_t slot, meta_block_no block)
{
    struct meta_trim_plan plan;

    if (!meta_repair_trim_plan(meta->repair, block, NULL, &plan)) {
        meta_repair_trim_end(meta->repair, block, meta->fair); /* a server is away: later */
        return;
    }
    if (!meta_verify_has_room(meta, plan.keep, plan.keep_count)) {
        meta_repair_trim_back(meta->repair, block);
        return;
    }
    *trim = (struct meta_trim){.running = true, .keep = {.count = plan.keep_count}};
    meta->trims->running++;
    meta_block_id(meta, block, &trim->block);
    for (uint32_t i = 0; i < plan.keep_count; i++) {
        const struct meta_node *node = meta_node_at(meta, meta_blockmap_copy(meta->map, plan.keep[i])->node);

        trim->keep.nodes[i] = node->index;
        trim->keep.incarnations[i] = node->member.incarnation;
    }
    const struct meta_replica_list list = replicas_to_read(meta, &plan);

    meta_compare(meta, block, &list, META_COMPARE_TRIM, trim_finish, slot);
}

static bool can_begin(const struct dfs_meta *meta)
{
    return !meta_deletions_are_held(meta) && meta->trims->running < meta->config.bounds.trims &&
           !meta->verifies->is_full && !meta_replication_holds_trims(meta);
}

static dfs_time_ns trim_step(struct dfs_meta *meta)
{
    for (uint32_t left = meta->config.bounds.looks; left > 0 && can_begin(meta); left--) {
        const meta_block_no block = meta_repair_trim_next(meta->repair, meta->fair);
        uint32_t slot = 0;
        struct meta_trim *trim = trim_free(meta, &slot);

        if (block == 0)
            return DFS_NEVER;
        DFS_ASSERT(trim != NULL);
        trim_begin(meta, trim, slot, block);
    }
    return DFS_NEVER;
}

static dfs_time_ns trim_deadline(const struct dfs_meta *meta)
{
    return can_begin(meta) ? meta_repair_trim_deadline(meta->repair) : DFS_NEVER;
}

const struct meta_task meta_trim_task = {
    .init = trims_init, .close = trims_close, .step = trim_step, .deadline = trim_deadline};
