#include "core/meta/copies/upload_copies.h"

#include "core/env/marks.h"
#include "core/meta/nodes/table.h"
#include "core/meta/state/uploads.h"

static struct meta_placed_copy *copy_of(const struct dfs_meta *meta, const struct dfs_block_id *block, uint16_t node)
{
    const struct meta_upload *upload = meta_uploads_find(meta->uploads, &block->file);

    return upload == NULL ? NULL : meta_upload_copy(upload, block->index, block->generation, node);
}

bool meta_upload_needs(const struct dfs_meta *meta, const struct dfs_block_id *block, uint16_t node)
{
    return copy_of(meta, block, node) != NULL;
}

/* NULL as checksum: an inventory says so. */
static void copy_is_stored(const struct dfs_meta *meta, const struct dfs_block_id *block, uint16_t node,
                           uint32_t length_bytes, const uint32_t *crc32c)
{
    struct meta_placed_copy *copy = copy_of(meta, block, node);
    struct dfs_w_replica replica;

    /* Not placed there, or in an older generation: it is removed when the upload ends. */
    if (copy != NULL && meta_nodes_replica(meta, node, &replica))
        meta_placed_stored(copy, replica.incarnation, meta_node_at(meta, node)->report.listed, length_bytes, crc32c);
}

bool meta_upload_has(struct dfs_meta *meta, const struct dfs_block_id *block, uint16_t node, uint32_t length_bytes,
                     bool confirmed)
{
    struct meta_upload *upload = meta_uploads_find(meta->uploads, &block->file);

    if (upload == NULL)
        return false;
    /* A new block means that its client is alive. A block in an inventory does not: otherwise a server that joins again and
     * again would keep the upload of a dead client open. */
    if (!confirmed)
        upload->heard_at = meta->fair;
    else
        copy_is_stored(meta, block, node, length_bytes, NULL);
    return true;
}

void meta_upload_stored(struct dfs_meta *meta, const struct dfs_block_id *block, uint16_t node, uint32_t length_bytes,
                        uint32_t crc32c)
{
    copy_is_stored(meta, block, node, length_bytes, &crc32c);
}

void meta_upload_lost(struct dfs_meta *meta, const struct dfs_block_id *block, uint16_t node, uint64_t change,
                      enum dfs_status why)
{
    const uint8_t flags = why == DFS_OK ? 0 : why == DFS_IO ? META_PLACED_BAD | META_PLACED_UNREAD : META_PLACED_BAD;
    struct meta_placed_copy *copy = copy_of(meta, block, node);
    struct dfs_w_replica replica;

    if (copy == NULL || !meta_nodes_replica(meta, node, &replica))
        return;
    DFS_MARK(&meta->env, LEADER_RECEIPT_OUTDATED);
    meta_placed_lost(copy, replica.incarnation, change, flags);
}
