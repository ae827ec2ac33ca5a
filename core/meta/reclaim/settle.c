#include "core/meta/reclaim/settle.h"

#include "core/meta/content/shortage.h"
#include "core/meta/copies/removals.h"
#include "core/meta/nodes/table.h"
#include "core/meta/server/reply.h"

/* A busy server's queue of deletions may never be seen empty. After this time, a short one is enough. */
#define PATIENCE_NS (5 * DFS_SECONDS)

static void on_synced(struct dfs_meta *meta, const struct meta_after *after)
{
    meta->reclaim->is_syncing = false;
    meta->reclaim->freed_until = dfs_time_max(meta->reclaim->freed_until, after->words[0]);
}

static bool is_awaited(const struct meta_node *node)
{
    return node->state == DFS_NODE_ACTIVE && node->free_bytes != DFS_ROOM_NONE;
}

static bool have_disks_settled(struct dfs_meta *meta)
{
    struct meta_reclaim *reclaim = meta->reclaim;
    const uint32_t queued_max = meta->now - reclaim->disks.freeing_at > PATIENCE_NS ? meta->config.remove_page : 0;

    for (; reclaim->drained < meta->nodes->count; reclaim->drained++) {
        const struct meta_node *node = meta->nodes->by_index[reclaim->drained];

        if (is_awaited(node) && node->removals->count > queued_max &&
            meta_room_fitness(&meta->nodes->rooms, node->index) != META_UNFIT)
            return false;
        reclaim->drained_at = meta->now;
    }
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        if (is_awaited(meta->nodes->by_index[i]) && meta->nodes->by_index[i]->heard_mono <= reclaim->drained_at)
            return false;
    }
    return true;
}

bool meta_settle_step(struct dfs_meta *meta)
{
    struct meta_reclaim *reclaim = meta->reclaim;

    /* An inventory finds the blocks that were deleted while its server was absent. */
    if (reclaim->inventories != meta->counters.inventories && meta->config.trash_yields)
        meta_shortage_freeing(meta, &reclaim->disks);
    reclaim->inventories = meta->counters.inventories;
    const bool is_freeing = reclaim->freeing_at != 0 && reclaim->freed_until <= reclaim->freeing_at;

    if (is_freeing && !reclaim->is_syncing) {
        reclaim->is_syncing = true;
        meta_after_sync(meta, on_synced,
                        &(struct meta_after){.words = {dfs_time_min(meta->now, dfs_heap_next(&meta->ns->due))}});
    }
    if (reclaim->disks.freeing_at != 0 && reclaim->freed_until > reclaim->disks.freeing_at && have_disks_settled(meta))
        reclaim->disks.freeing_at = 0;
    return is_freeing || reclaim->disks.freeing_at != 0;
}
