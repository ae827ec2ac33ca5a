#include "core/meta/content/lost.h"

#include "core/meta/admit/versioned.h"
#include "core/meta/content/cloning.h"
#include "core/meta/copies/margin.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/slices.h"
#include "core/meta/tree/retention.h"

/* Every replica gives read errors. Readers keep trying, but a repair must not wait for the disk. */
static bool is_unreadable(const struct dfs_meta *meta, meta_block_no block)
{
    return (meta_blockmap_block(meta->map, block)->copies_bad > 0 || meta_stripe_of(meta->map, block) != NULL) &&
           meta_margin_of(meta->repair, block, NULL).access <= META_ACCESS_ERRORS && meta_nodes_have_reported(meta);
}

bool meta_block_needs_copy(const struct dfs_meta *meta, meta_block_no block)
{
    return meta_block_is_lost(meta, block) || is_unreadable(meta, block);
}

static bool needs_copy(const struct dfs_meta *meta, const struct meta_version *version)
{
    struct meta_slices slices = meta_slices_of(meta, version, 0, UINT64_MAX);
    struct meta_slice slice;

    while (meta_slices_next(&slices, &slice)) {
        if (meta_block_needs_copy(meta, slice.block))
            return true;
    }
    return false;
}

enum dfs_status meta_lost_check_repair(const struct dfs_meta *meta, const struct meta_version *previous,
                                       const struct meta_commit *commit, const char **ret_words)
{
    if (previous == NULL || !meta_inode_is_versioned(meta, previous))
        return DFS_OK;
    if (!needs_copy(meta, previous)) {
        *ret_words = META_VERSIONED_WORDS;
        return DFS_READ_ONLY;
    }
    if (commit == NULL ||
        (commit->composition->size_bytes == previous->size_bytes &&
         meta_retention_is_kept(meta, previous, commit->body->properties, commit->body->properties_count)))
        return DFS_OK;
    *ret_words = "the file is in a versioned S3 bucket, so only a copy of the same version can repair it";
    return DFS_READ_ONLY;
}
