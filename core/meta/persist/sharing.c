#include "core/meta/persist/sharing.h"

#include "core/base/mem.h"
#include "core/meta/persist/apply.h"
#include "core/meta/state/properties.h"
#include "core/wire/grant.h"

#include <stdlib.h>
#include <string.h>

const struct meta_page *meta_version_root(const struct dfs_meta *meta, const struct meta_version *version)
{
    return meta_trees_find(meta->trees, version->number)->root;
}

uint32_t meta_version_blocks(const struct dfs_meta *meta, const struct meta_version *version)
{
    if (meta_version_is_sliced(version)) {
        const struct meta_page *root = meta_version_root(meta, version);

        return root == NULL ? 0 : (uint32_t)root->sums.slices;
    }
    return (version->file.flags & META_FILE_COMPOSED) == 0 ? version->file.blocks_count
                                                           : meta_layouts_find(meta->layouts, version->number)->count;
}

meta_block_no meta_version_block(const struct dfs_meta *meta, const struct meta_version *version, uint32_t index)
{
    if (meta_version_is_sliced(version))
        return meta_page_slice(meta_version_root(meta, version), index)->block;
    return (version->file.flags & META_FILE_COMPOSED) == 0
               ? meta_file_at(&version->file, index)
               : meta_layout_block(meta_layouts_find(meta->layouts, version->number), index);
}

uint64_t meta_version_offset(const struct dfs_meta *meta, const struct meta_version *version, uint32_t index)
{
    if (meta_version_is_sliced(version))
        return index == meta_version_blocks(meta, version)
                   ? version->size_bytes
                   : meta_page_slice(meta_version_root(meta, version), index)->offset;
    if ((version->file.flags & META_FILE_COMPOSED) != 0)
        return meta_layout_offset(meta_layouts_find(meta->layouts, version->number), meta->map, index);
    if (version->file.blocks_count == 0)
        return 0;
    if ((version->file.flags & META_FILE_EVEN) != 0)
        return dfs_block_offset(version->size_bytes, version->file.blocks_count, index);
    return index == version->file.blocks_count ? version->size_bytes : (uint64_t)version->block_size_bytes * index;
}

static struct meta_version *version_of(const struct meta_block *block)
{
    return dfs_container_of(block->file, struct meta_version, file);
}

void meta_block_charge(struct dfs_meta *meta, meta_block_no number, int sign)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    struct meta_account *account = meta_version_account(meta->ns, version_of(block));

    if (account != NULL)
        account->usage.bytes += sign * (meta_total)meta_block_bytes(block);
}

static bool is_free(const struct dfs_meta *meta, meta_block_no number)
{
    return meta_layouts_holders(meta->layouts, number) == 0;
}

/* A layout may have a block twice. */
static int compare_numbers(const void *a, const void *b)
{
    const meta_block_no left = *(const meta_block_no *)a;
    const meta_block_no right = *(const meta_block_no *)b;

    return (left > right) - (left < right);
}

/* Drops the layout or the tree, and returns the blocks that have lost a holder, in ascending order. */
static struct meta_released unshare(struct dfs_meta *meta, struct meta_version *version)
{
    struct meta_layout *layout = meta_layouts_find(meta->layouts, version->number);
    struct meta_released held = {.at = NULL};

    if (layout != NULL) {
        held.at = dfs_alloc(layout->count * sizeof *held.at);
        for (; held.count < layout->count; held.count++)
            held.at[held.count] = meta_layout_block(layout, held.count);
        meta_layouts_drop(meta->layouts, layout);
    } else if (meta_version_is_sliced(version)) {
        meta_trees_drop(meta->trees, meta_trees_find(meta->trees, version->number), &held);
    }
    version->file.flags &= (uint8_t)~(META_FILE_COMPOSED | META_FILE_SLICED);
    if (held.count > 1)
        qsort(held.at, held.count, sizeof *held.at, compare_numbers);
    return held;
}

uint32_t meta_version_release(struct dfs_meta *meta, struct meta_version *version, meta_block_no **ret_blocks)
{
    meta_namespace_unname(meta->ns, version);
    const struct meta_released held = unshare(meta, version);
    meta_block_no *blocks = dfs_alloc_zero_array((size_t)held.count + version->file.blocks_count, sizeof *blocks);
    uint32_t count = 0;

    for (uint32_t i = 0; i < held.count; i++) {
        const struct meta_block *block = meta_blockmap_block(meta->map, held.at[i]);

        if ((i == 0 || held.at[i] != held.at[i - 1]) && block->file != &version->file &&
            (block->file->flags & META_FILE_NAMELESS) != 0 && is_free(meta, held.at[i]))
            blocks[count++] = held.at[i];
    }
    dfs_free(held.at);
    meta_properties_set(meta->properties, version->number, NULL, 0, NULL);
    meta_incomplete_set(&meta->records->incomplete, &(struct meta_r_unfinished){.file = version->file.id});
    version->size_bytes = 0;
    for (uint32_t i = 0; i < version->file.blocks_count; i++) {
        const meta_block_no number = meta_file_at(&version->file, i);

        version->size_bytes += number != 0;
        if (number != 0 && is_free(meta, number))
            blocks[count++] = number;
    }
    *ret_blocks = blocks;
    return count;
}

static void version_end(struct dfs_meta *meta, struct meta_version *version)
{
    if (version->size_bytes > 0)
        return;
    meta_blockmap_drop(meta->map, &version->file); /* an empty list */
    meta_namespace_drop(meta->ns, version);
}

void meta_blocks_drop(struct dfs_meta *meta, struct meta_version *version, const meta_block_no *blocks, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct meta_version *owner = version_of(meta_blockmap_block(meta->map, blocks[i]));

        DFS_ASSERT((owner->file.flags & META_FILE_NAMELESS) != 0 && owner->size_bytes > 0);
        meta_block_charge(meta, blocks[i], -1);
        meta_blockmap_drop_one(meta->map, blocks[i]);
        owner->size_bytes--;
        if (owner != version)
            version_end(meta, owner);
    }
    version_end(meta, version);
}

void meta_version_expired(struct dfs_meta *meta, struct meta_version *version)
{
    meta_block_no *blocks;
    uint32_t count;

    if (meta->ns->replaying) {
        meta_namespace_unname(meta->ns, version); /* which of its blocks others have is known at the end */
        return;
    }
    count = meta_version_release(meta, version, &blocks);
    meta_blocks_drop(meta, version, blocks, count);
    dfs_free(blocks);
}

/* After a replay ------------------------------------------------------------------------------------------- */

bool meta_layout_resolve(struct dfs_meta *meta, const struct meta_version *version)
{
    struct meta_layout *layout = meta_layouts_find(meta->layouts, version->number);
    meta_block_no *blocks = NULL;
    size_t count = 0;
    size_t room = 0;
    bool is_good = true;

    for (uint32_t i = 0; i < layout->runs_count; i++)
        room += layout->runs[i].count;
    if (room > DFS_BLOCKS_PER_FILE_MAX)
        return false;
    blocks = dfs_alloc_zero_array(room, sizeof *blocks);
    for (uint32_t i = 0; i < layout->runs_count && is_good; i++) {
        const struct meta_run *run = &layout->runs[i];
        const struct meta_version *origin = meta_namespace_file(meta->ns, &run->file);

        for (uint32_t k = 0; k < run->count && is_good; k++) {
            const uint64_t index = (uint64_t)run->first + k;

            is_good = origin != NULL && index < origin->file.blocks_count;
            blocks[count] = is_good ? meta_file_at(&origin->file, (uint32_t)index) : 0;
            is_good = blocks[count++] != 0;
        }
    }
    if (is_good) {
        meta_layouts_drop(meta->layouts, layout);
        meta_layouts_add(meta->layouts, meta->map, version->number, blocks, (uint32_t)count);
    }
    dfs_free(blocks);
    return is_good;
}

bool meta_sharing_replayed(struct dfs_meta *meta)
{
    struct meta_version *version;
    meta_version_no number = 1;

    while ((version = meta_namespace_each(meta->ns, &number)) != NULL) {
        struct meta_layout *layout =
            (version->file.flags & META_FILE_COMPOSED) == 0 ? NULL : meta_layouts_find(meta->layouts, version->number);

        if (meta_version_is_sliced(version) && (version->file.flags & META_FILE_NAMELESS) == 0 &&
            !meta_trees_resolve(meta->trees, meta_trees_find(meta->trees, version->number)))
            return false;
        if (layout == NULL)
            continue;
        if ((version->file.flags & META_FILE_NAMELESS) == 0) {
            if (!meta_layout_resolve(meta, version))
                return false;
        } else { /* no client reads it any more */
            meta_layouts_drop(meta->layouts, layout);
            version->file.flags &= (uint8_t)~META_FILE_COMPOSED;
        }
    }
    if (!meta->records->halfway) /* otherwise a standby has yet to read the rest of the commit */
        meta_trees_drop_pending(meta->trees);
    number = 1;
    while (meta->ns->nameless > 0 && (version = meta_namespace_each(meta->ns, &number)) != NULL) {
        meta_block_no *blocks;
        uint32_t count;

        if ((version->file.flags & META_FILE_NAMELESS) == 0)
            continue;
        count = meta_version_release(meta, version, &blocks);
        meta_blocks_drop(meta, version, blocks, count);
        dfs_free(blocks);
    }
    return true;
}
