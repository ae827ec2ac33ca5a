#include "core/meta/copies/readable.h"

#include "core/meta/nodes/node_keys.h"
#include "core/meta/nodes/table.h"
#include "core/wire/grant.h"

#define RANK_NEVER 3

uint32_t meta_copy_rank(const struct meta_copy *copy)
{
    if ((copy->flags & META_COPY_UNREAD) != 0)
        return 2;
    if ((copy->flags & META_COPY_BAD) != 0)
        return RANK_NEVER;
    if ((copy->flags & META_COPY_EXCESS) != 0)
        return 2;
    return (copy->flags & META_COPY_DOUBTED) != 0 || copy->stays_closed ? 1 : 0;
}

bool meta_copy_is_readable(const struct dfs_meta *meta, const struct meta_copy *copy)
{
    return meta_copy_rank(copy) < RANK_NEVER &&
           (meta_nodes_serves(meta, copy->node) || meta_nodes_is_early(meta, copy->node));
}

/* 0: there is none besides `taken`. */
static meta_copy_no best_copy(const struct dfs_meta *meta, meta_block_no shard, meta_copy_no taken)
{
    meta_copy_no best = 0;

    for (meta_copy_no no = meta_blockmap_first(meta->map, shard); no != 0; no = meta_blockmap_next(meta->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

        if (no != taken && meta_copy_is_readable(meta, copy) &&
            (best == 0 || meta_copy_rank(copy) < meta_copy_rank(meta_blockmap_copy(meta->map, best))))
            best = no;
    }
    return best;
}

/* It may pass all checksums, so a rebuild that read it could reproduce it. */
static bool is_rejected(const struct dfs_meta *meta, meta_copy_no no)
{
    return meta_blockmap_copy(meta->map, no)->stays_closed;
}

uint32_t meta_stripe_readable(const struct dfs_meta *meta, const struct meta_stripe *stripe,
                              uint16_t ret_nodes[DFS_REPLICAS_MAX])
{
    meta_copy_no best[DFS_SHARDS];
    uint32_t trusted = 0;
    uint32_t count = 0;

    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        best[i] = best_copy(meta, stripe->shards[i], 0);
        trusted += best[i] != 0 && !is_rejected(meta, best[i]);
    }
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        if (best[i] != 0 && (trusted < DFS_SHARDS_NEEDED || !is_rejected(meta, best[i])))
            ret_nodes[count++] = meta_blockmap_copy(meta->map, best[i])->node;
    }
    if (count < DFS_SHARDS_NEEDED)
        return 0;
    for (uint32_t i = 0; i < DFS_SHARDS && count < DFS_REPLICAS_MAX; i++) {
        const meta_copy_no duplicate = best_copy(meta, stripe->shards[i], best[i]);

        if (duplicate != 0 && !is_rejected(meta, duplicate))
            ret_nodes[count++] = meta_blockmap_copy(meta->map, duplicate)->node;
    }
    return count;
}

bool meta_shard_grant(struct dfs_meta *meta, meta_block_no block, const uint16_t *nodes, uint32_t count,
                      struct dfs_w_replica *replicas, struct dfs_w_grant *ret_grant)
{
    const struct meta_block *whole = meta_blockmap_block(meta->map, block);

    *ret_grant = (struct dfs_w_grant){.block = {whole->file->id, whole->index, whole->generation},
                                      .length_max_bytes = whole->length_bytes,
                                      .operation = DFS_GRANT_READ,
                                      .epoch = meta->epoch,
                                      .key_id = meta_nodes_key_id(meta),
                                      .replicas = replicas};
    for (uint32_t i = 0; i < count; i++) {
        if (!meta_nodes_replica(meta, nodes[i], &replicas[i]) || meta_nodes_grant_mac(meta, nodes[i]) == NULL)
            return false;
    }
    ret_grant->replicas_count = count;
    for (uint32_t i = 0; i < count; i++)
        dfs_grant_sign(ret_grant, i, meta_nodes_grant_mac(meta, nodes[i]));
    return true;
}
