/*
 * shard_bad.c - SHARD_BAD: a data server has found a shard that passes its own checksums, but does not match its block.
 *
 * Its server cannot confirm that, so it is treated like a replica that a reader has rejected (copies/rejected.h).
 */
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/rejected.h"
#include "core/meta/server/handlers.h"

void meta_on_shard_bad(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                       const struct dfs_m_shard_bad *body)
{
    const struct dfs_block_id id = meta_block_of_wire(&body->block);
    const meta_block_no shard = meta_block_find(meta, &id);
    uint16_t node = 0;

    if (meta_node_of_peer(meta, peer, request) == NULL || shard == 0 || !meta_block_is_shard(meta->map, shard) ||
        !meta_nodes_find(meta, &body->node, &node))
        return;
    const meta_copy_no copy = meta_blockmap_find(meta->map, shard, node);

    if (copy == 0)
        return;
    meta_rejected_report(meta, copy);
    meta_block_changed(meta, shard);
}
