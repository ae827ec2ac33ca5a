#include "sim/checkers/consistency/sharing.h"

#include "core/meta/persist/sharing.h"
#include "core/meta/state/trees.h"

/* References less the counts of their targets. Each is weighted by its target, so that two errors do not cancel. */
struct balance {
    uint64_t pages;
    uint64_t blocks;
    uint64_t trees;
    bool has_dangling_alias;
};

static void count_version(const struct dfs_meta *meta, const struct meta_version *version, struct balance *balance)
{
    if (meta_version_is_sliced(version)) {
        const struct meta_page *root = meta_version_root(meta, version);

        balance->trees++;
        balance->pages += root != NULL ? root->id : 0;
    }
    for (uint32_t i = 0; (version->file.flags & META_FILE_COMPOSED) != 0 && i < meta_version_blocks(meta, version); i++)
        balance->blocks += meta_version_block(meta, version, i);
    for (uint32_t i = 0; i < version->file.blocks_count; i++) {
        const meta_block_no block = meta_file_at(&version->file, i);

        balance->blocks -= block != 0 ? (uint64_t)block * meta_layouts_holders(meta->layouts, block) : 0;
    }
    if ((version->file.flags & META_FILE_ALIAS) != 0 && version->path != 0) {
        const struct meta_version *target = meta_namespace_entry(meta->ns, version->entry);

        balance->has_dangling_alias |= target == NULL || target->trash != 0 || version->trash != 0;
    }
}

/* Once its expiry is synced, a version keeps only the blocks that others need, and its size is their number. */
static bool has_unused_block(const struct dfs_meta *meta, const struct meta_version *version)
{
    bool has_unused = false;
    uint64_t left = 0;

    if ((version->file.flags & (META_FILE_NAMELESS | META_FILE_SLICED | META_FILE_COMPOSED)) != META_FILE_NAMELESS)
        return false;
    for (uint32_t i = 0; i < version->file.blocks_count; i++) {
        const meta_block_no block = meta_file_at(&version->file, i);

        left += block != 0;
        /* With blocks of one byte, the size is their number before that too. */
        has_unused |= block != 0 && meta_layouts_holders(meta->layouts, block) == 0 &&
                      meta_block_bytes(meta_blockmap_block(meta->map, block)) > 1;
    }
    return has_unused && left == version->size_bytes;
}

const char *sim_sharing_fault(const struct dfs_meta *meta)
{
    struct balance balance = {.pages = 0};
    const struct meta_version *version;
    meta_version_no number = 1;

    while ((version = meta_namespace_each(meta->ns, &number)) != NULL) {
        if (has_unused_block(meta, version))
            return "blocks of expired versions";
        count_version(meta, version, &balance);
    }
    for (const struct meta_page *page = meta_trees_page_from(meta->trees, 0); page != NULL;
         page = meta_trees_page_from(meta->trees, page->id + 1)) {
        if (page->holders == 0)
            return "list of pending extent pages";
        balance.pages -= page->id * page->holders;
        for (uint32_t i = 0; i < page->count; i++) {
            if (page->level > 0)
                balance.pages += page->children[i]->id;
            else
                balance.blocks += page->slices[i].block;
        }
    }
    if (balance.pages != 0 || balance.trees != meta->trees->trees.count)
        return "extent trees";
    if (balance.blocks != 0)
        return "reference counts of blocks";
    return balance.has_dangling_alias ? "hard links" : NULL;
}
