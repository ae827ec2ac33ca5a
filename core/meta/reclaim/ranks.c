#include "core/meta/reclaim/ranks.h"

#include "core/base/mem.h"
#include "core/meta/content/backup.h"
#include "core/meta/content/expiry.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/trash.h"

#define RANKS (META_RANK_KEPT + 1u)

struct meta_version *meta_listed_beside(const struct meta_namespace *ns, const struct meta_version *version,
                                        bool is_older)
{
    const struct meta_trash *trash = meta_trash_at(ns, version->trash);

    for (meta_trash_no no; (no = is_older ? trash->older : trash->newer) != 0;) {
        trash = meta_trash_at(ns, no);
        if (meta_version_is_public(meta_version_at(ns, trash->version)))
            return meta_version_at(ns, trash->version);
    }
    return NULL;
}

enum meta_rank meta_rank_of(const struct dfs_meta *meta, const struct meta_version *version)
{
    const struct meta_namespace *ns = meta->ns;

    if (version->trash == 0 || meta_version_is_open(meta, version) || meta_rows_pin(&ns->rows, &version->file.id) ||
        meta_trash_hold_ns(meta, version) > 0)
        return META_RANK_KEPT;
    if (!meta_version_is_public(version))
        return META_RANK_INTERMEDIATE;
    if (meta_backup_needs(meta, version))
        return META_RANK_BACKUP;
    return meta_listed_beside(ns, version, true) != NULL && meta_listed_beside(ns, version, false) != NULL
               ? META_RANK_INTERMEDIATE
               : META_RANK_OUTER;
}

void meta_ranks_init(struct meta_ranks *ranks, const struct dfs_meta *meta, uint32_t round)
{
    *ranks = (struct meta_ranks){.meta = meta, .stamp = round * RANKS};
    if (meta->layouts->shared.count == 0)
        return;
    ranks->blocks_count = meta->map->blocks.used + 1;
    ranks->blocks = dfs_alloc_zero(ranks->blocks_count);
}

void meta_ranks_close(struct meta_ranks *ranks)
{
    dfs_free(ranks->blocks);
}

struct walk {
    struct meta_ranks *ranks;
    uint32_t ceiling;
    meta_slice_visit visit; /* NULL: what is found is raised above the ceiling */
    void *ctx;
};

static void walk_slice(const struct walk *walk, meta_block_no block, uint32_t bytes)
{
    struct meta_ranks *ranks = walk->ranks;
    const bool is_ranked = block < ranks->blocks_count;

    ranks->work++;
    if (is_ranked && ranks->blocks[block] > walk->ceiling)
        return;
    if (walk->visit != NULL)
        walk->visit(walk->ctx, block, bytes);
    else if (is_ranked)
        ranks->blocks[block] = (uint8_t)(walk->ceiling + 1);
}

/* Versions of a large file share most pages, which are visited once for each rank. */
static void walk_tree(const struct walk *walk, struct meta_page *root)
{
    struct meta_page *stack[META_PAGE_LEVELS * META_PAGE_ITEMS_MAX];
    uint32_t count = root != NULL;

    for (stack[0] = root; count > 0; walk->ranks->work++) {
        struct meta_page *page = stack[--count];
        const uint32_t rank = page->ranked - walk->ranks->stamp;

        if (rank < RANKS && rank > walk->ceiling)
            continue;
        if (walk->visit == NULL)
            page->ranked = walk->ranks->stamp + walk->ceiling + 1;
        for (uint32_t i = 0; i < page->count; i++) {
            if (page->level > 0)
                stack[count++] = page->children[i];
            else
                walk_slice(walk, page->slices[i].block, page->slices[i].length);
        }
    }
}

static void walk_version(const struct walk *walk, const struct meta_version *version)
{
    const struct dfs_meta *meta = walk->ranks->meta;

    if (meta_version_is_sliced(version)) {
        walk_tree(walk, meta_trees_find(meta->trees, version->number)->root);
        return;
    }
    for (uint32_t i = 0, count = meta_version_blocks(meta, version); i < count; i++) {
        const meta_block_no block = meta_version_block(meta, version, i);

        walk_slice(walk, block, meta_block_bytes(meta_blockmap_block(meta->map, block)));
    }
}

void meta_ranks_add(struct meta_ranks *ranks, const struct meta_version *version)
{
    const enum meta_rank rank = meta_rank_of(ranks->meta, version);

    if (rank != META_RANK_INTERMEDIATE)
        walk_version(&(struct walk){.ranks = ranks, .ceiling = rank - 1u}, version);
}

void meta_ranks_each(struct meta_ranks *ranks, const struct meta_version *version, enum meta_rank ceiling,
                     meta_slice_visit visit, void *ctx)
{
    walk_version(&(struct walk){ranks, ceiling, visit, ctx}, version);
}
