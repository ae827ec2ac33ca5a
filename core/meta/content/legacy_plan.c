#include "core/meta/content/legacy_plan.h"

#include "core/base/crc32c.h"
#include "core/meta/persist/slices.h"

/* Clients compare the digest only if they read from the first block on. */
static bool has_whole_blocks(const struct dfs_meta *meta, const struct meta_version *version,
                             struct dfs_m_get_plan *plan)
{
    const uint32_t end = plan->first_block == 0 ? plan->blocks : plan->first_block + plan->plan_count;
    const struct meta_sums sums = meta_version_sums(meta, version);
    struct meta_slices slices =
        meta_slices_of(meta, version, plan->first_offset, meta_version_offset(meta, version, end));
    struct meta_slice slice;

    if (sums.data_bytes != version->size_bytes || sums.slices > DFS_BLOCKS_PER_FILE_MAX)
        return false;
    plan->digest = 0;
    while (meta_slices_next(&slices, &slice)) {
        const struct meta_block *block = meta_blockmap_block(meta->map, slice.block);

        if (slice.length != meta_block_bytes(block))
            return false;
        plan->digest = dfs_crc32c_combine(plan->digest, block->crc32c, slice.length);
    }
    return true;
}

/* A restored hard link has all blocks of one upload, and can be read under that upload's ID. */
static bool has_one_origin(const struct dfs_meta *meta, const struct meta_version *version, struct dfs_m_get_plan *plan)
{
    const struct meta_layout *layout = meta_layouts_find(meta->layouts, version->number);

    if (layout == NULL || layout->runs_count != 1 || meta_layout_run(layout, 0).first != 0)
        return false;
    plan->file = meta_layout_run(layout, 0).file;
    return true;
}

const char *meta_legacy_plan(const struct dfs_meta *meta, const struct meta_version *version,
                             struct dfs_m_get_plan *plan)
{
    if (meta_version_is_sliced(version))
        return plan->is_extended && has_whole_blocks(meta, version, plan)
                   ? NULL
                   : "the file is sparse or was modified in place (feature \"extents\"), which this client "
                     "does not support; upgrade dfs";
    if (plan->is_extended || (version->file.flags & META_FILE_COMPOSED) == 0 || has_one_origin(meta, version, plan))
        return NULL;
    return "the file shares blocks with older versions, which this client does not support; upgrade dfs";
}
