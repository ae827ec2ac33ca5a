/*
 * timers.c - the tasks that change the states of data servers as time passes.
 */
#include "core/meta/copies/safety.h"
#include "core/meta/copies/scan.h"
#include "core/meta/members/inventory.h"
#include "core/meta/members/members.h"
#include "core/meta/server/task.h"

static dfs_time_ns members_step(struct dfs_meta *meta)
{
    struct dfs_heap_item *item;

    while ((item = dfs_heap_pop(&meta->nodes->timers, meta->fair)) != nullptr)
        meta_member_refresh(meta, dfs_container_of(item, struct meta_node, timer), "timeout");
    return DFS_NEVER;
}

static dfs_time_ns members_deadline(const struct dfs_meta *meta)
{
    return dfs_heap_next(&meta->nodes->timers);
}

const struct meta_task meta_members_task = {.step = members_step, .deadline = members_deadline};

static dfs_time_ns safety_step(struct dfs_meta *meta)
{
    const bool has_startup_ended = meta_safety_step(meta);

    if (!has_startup_ended)
        return DFS_NEVER;
    meta_scan_members(meta);
    meta_scan_blocks_begin(meta);
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        if (meta_nodes_is_early(meta, (uint16_t)i)) /* it stops being a target */
            meta_member_refresh(meta, meta->nodes->by_index[i], "timeout");
    }
    return DFS_NEVER;
}

const struct meta_task meta_safety_task = {.init = meta_safety_init,
                                           .close = meta_safety_close,
                                           .start = meta_safety_start,
                                           .step = safety_step,
                                           .deadline = meta_safety_deadline};

static dfs_time_ns scan_nodes_step(struct dfs_meta *meta)
{
    struct meta_node *node = meta_scan_turn(meta);

    if (node == nullptr)
        return DFS_NEVER;
    (void)meta_member_scan(meta, node);
    return meta_task_again_if(meta, !dfs_list_empty(&meta->scans->nodes));
}

const struct meta_task meta_scan_nodes_task = {.step = scan_nodes_step};
