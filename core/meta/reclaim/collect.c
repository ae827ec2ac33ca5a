#include "core/meta/reclaim/collect.h"

#include "core/base/minmax.h"
#include "core/meta/copies/ack.h"
#include "core/meta/copies/garbage.h"
#include "core/meta/copies/packing.h"
#include "core/meta/copies/repair.h"
#include "core/meta/copies/unfinished.h"
#include "core/meta/reclaim/limits.h"
#include "core/meta/sessions/session.h"

#define PAUSE_NS (500 * DFS_MILLISECONDS)

/* Finding orphans takes a new inventory. Unless something waits, that must free this part of the disk. */
#define WORTHWHILE_PART 100

/* The servers on one file system may each need room for a replica of the same block. */
static bool is_full_for(const struct dfs_meta *meta, const struct meta_node *node, uint32_t length_bytes)
{
    const struct meta_room *room = &meta->nodes->rooms.at[node->index];
    const uint32_t replicas = room->filesystem == 0 ? 1 : meta->config.replication;

    return length_bytes > 0 && room->free_bytes < room->reserved_bytes + replicas * meta_block_file_bytes(length_bytes);
}

static bool holds_up_repair(const struct dfs_meta *meta, const struct meta_node *node)
{
    const uint32_t *awaited = meta->nodes->rooms.at[node->index].awaited_bytes;
    const uint32_t resting =
        meta->repair->queues[META_QUEUE_UNPLACED].count + meta->repair->queues[META_QUEUE_CROWDED].count;

    return resting > 0 && (awaited[META_USE_NEEDED] > 0 || awaited[META_USE_VITAL] > 0);
}

void meta_collect_step(struct dfs_meta *meta)
{
    struct meta_reclaim *reclaim = meta->reclaim;

    if (meta->now < reclaim->collect_at)
        return;
    const uint32_t length_bytes = reclaim->waiting_bytes;

    reclaim->collect_at = meta->now + PAUSE_NS;
    reclaim->waiting_bytes = 0;
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (meta_ack_is_absent(meta, node->index))
            continue;
        const bool is_full = is_full_for(meta, node, length_bytes) || holds_up_repair(meta, node);
        const bool is_crowded =
            !meta_unfinished_may_come_back(meta) &&
            meta_limit_lacks_headroom(meta, node, meta->nodes->rooms.at[i].coming_bytes) &&
            meta_garbage_orphans(meta, node, META_GARBAGE_NOW) > node->capacity_bytes / WORTHWHILE_PART;

        if (is_full && node->evidence.disk.eventual_bytes > 0)
            meta_packing_reclaim(meta, node);
        if ((is_full || is_crowded) && meta_may_append(meta))
            meta_garbage_drop_orphans(meta, node);
    }
}
