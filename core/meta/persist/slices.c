#include "core/meta/persist/slices.h"

#include "core/base/minmax.h"
#include "core/meta/state/replication.h"

uint32_t meta_version_block_with(const struct dfs_meta *meta, const struct meta_version *version, uint64_t offset)
{
    uint32_t low = 0;
    uint32_t high = meta_version_blocks(meta, version); /* the block is below */

    while (high > low + 1) {
        const uint32_t middle = low + (high - low) / 2;

        if (meta_version_offset(meta, version, middle) <= offset)
            low = middle;
        else
            high = middle;
    }
    return low;
}

struct meta_slices meta_slices_of(const struct dfs_meta *meta, const struct meta_version *version, uint64_t from,
                                  uint64_t to)
{
    struct meta_slices slices = {.meta = meta, .version = version, .from = from};

    slices.to = meta_version_is_regular(version) ? dfs_min(to, version->size_bytes) : 0;
    if (!meta_version_is_sliced(version)) {
        slices.place = meta_version_block_with(meta, version, from);
        slices.block_offset = meta_version_offset(meta, version, slices.place);
    }
    return slices;
}

bool meta_slices_next(struct meta_slices *slices, struct meta_slice *ret_slice)
{
    const struct dfs_meta *meta = slices->meta;
    struct meta_slice slice = {.offset = slices->block_offset};

    if (slices->from >= slices->to)
        return false;
    if (meta_version_is_sliced(slices->version)) {
        if (slices->leaf == NULL || slices->place == slices->leaf->count)
            slices->leaf = meta_page_seek(meta_version_root(meta, slices->version), slices->from, &slices->place);
        if (slices->leaf == NULL || slices->leaf->slices[slices->place].offset >= slices->to)
            return false;
        slice = slices->leaf->slices[slices->place++];
    } else {
        slice.block = meta_version_block(meta, slices->version, slices->place++);
        slice.length = meta_block_bytes(meta_blockmap_block(meta->map, slice.block));
        slices->block_offset += slice.length;
    }
    *ret_slice = meta_slice_clip(slice, slices->from, slices->to);
    slices->from = meta_slice_end(ret_slice);
    return true;
}

struct meta_slice meta_slice_at(const struct dfs_meta *meta, const struct meta_version *version, uint64_t from,
                                uint64_t to)
{
    struct meta_slices slices = meta_slices_of(meta, version, from, to);
    struct meta_slice slice;

    if (!meta_slices_next(&slices, &slice))
        slice = (struct meta_slice){.offset = to};
    return slice.offset == from
               ? slice
               : (struct meta_slice){.offset = from, .length = (uint32_t)dfs_min(slice.offset - from, UINT32_MAX)};
}

struct meta_sums meta_version_sums(const struct dfs_meta *meta, const struct meta_version *version)
{
    struct meta_slices slices = meta_slices_of(meta, version, 0, UINT64_MAX);
    const struct meta_page *root = meta_version_is_sliced(version) ? meta_version_root(meta, version) : NULL;
    struct meta_sums sums = {.slices = 0};
    struct meta_slice slice;

    if (root != NULL)
        return root->sums;
    while (meta_slices_next(&slices, &slice))
        meta_sums_add(&sums, meta_slice_sums(meta->map, &slice));
    return sums;
}

static struct meta_traits traits_of_blocks(const struct dfs_meta *meta, const struct meta_version *version)
{
    struct meta_traits traits = {.copies_wanted = 0};

    if (!meta_version_is_regular(version) || meta_version_blocks(meta, version) == 0)
        return traits;
    if (meta_version_is_sliced(version))
        return meta_version_root(meta, version)->traits;
    const struct meta_layout *layout = meta_layouts_find(meta->layouts, version->number);

    if (layout == NULL)
        return meta_file_traits(&version->file);
    for (uint32_t i = 0; i < layout->runs_count; i++)
        meta_traits_add(&traits, meta_file_traits(layout->parts[i].file));
    return traits;
}

struct meta_traits meta_version_traits(const struct dfs_meta *meta, const struct meta_version *version)
{
    struct meta_traits traits = traits_of_blocks(meta, version);

    if (version->file.choice != 0 && traits.copies_wanted != 0) {
        traits.copies_wanted = meta_choice_replicas(version->file.choice);
        traits.copies_least = (uint8_t)dfs_max(traits.copies_least, traits.copies_wanted);
    }
    return traits;
}

bool meta_version_is_whole(const struct dfs_meta *meta, const struct meta_version *version)
{
    return meta_version_sums(meta, version).data_bytes == version->size_bytes &&
           !meta_version_traits(meta, version).has_partial;
}
