#include "core/meta/copies/packing.h"

#include "core/meta/persist/apply.h"
#include "core/meta/server/reply.h"
#include "core/meta/copies/repair.h"

/* The deletions of a large trash reach the data servers within this time. */
#define URGENT_NS (1800 * DFS_SECONDS)
#define REPEAT_NS (60 * DFS_SECONDS)
#define SHORT_MS 3000

bool meta_has_packs(const struct dfs_meta *meta)
{
    return (meta->records->features & DFS_FEATURE_PACKS) != 0;
}

void meta_packing_reclaim(struct dfs_meta *meta, const struct meta_node *node)
{
    if (meta_has_packs(meta) && node->control.version >= DFS_SINCE_DEAD_BYTES && node->control.peer != NULL)
        meta_send(meta, node->control.peer, 0, DFS_MSG_PACKING, &(struct dfs_m_packing){.short_ms = SHORT_MS});
}

void meta_packing_tell(struct dfs_meta *meta, const struct meta_node *node)
{
    const dfs_duration_ns urgent_ns = dfs_time_max(meta->nodes->erase_until, meta->now) - meta->now;
    const bool has_packs = meta_has_packs(meta) && node->control.version >= DFS_SINCE_PACKS;

    meta_repair_packs(meta->repair, node->index, has_packs);
    if (has_packs && node->control.peer != NULL)
        meta_send(meta, node->control.peer, 0, DFS_MSG_PACKING,
                  &(struct dfs_m_packing){.urgent_ms = (uint32_t)(urgent_ns / DFS_MILLISECONDS)});
}

void meta_packing_tell_all(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        if (node->control.peer != NULL && node->member.present && !node->member.join_pending)
            meta_packing_tell(meta, node);
    }
}

void meta_packing_hurry(struct dfs_meta *meta)
{
    if (meta->nodes->erase_until + REPEAT_NS > meta->now + URGENT_NS)
        return;
    meta->nodes->erase_until = meta->now + URGENT_NS;
    meta_packing_tell_all(meta);
}
