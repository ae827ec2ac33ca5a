/*
 * The versions that mounts commit by entry. The metadata server may put such an edit on top of appends that its writer
 * has not seen, so their blocks are read from its private state; the
 * checkers of programs judge whether they are the right ones. The same holds for compactions and for clones in
 * the trash.
 */
#include "core/base/mem.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/state/trees.h"
#include "sim/replicas/copies_internal.h"

/* A commit that was lost in a crash may get other blocks the next time. */
static void unshare_all(struct sim_version *version)
{
    for (uint32_t i = 0; i < version->blocks_count; i++) {
        for (struct sim_sharer **at = &version->blocks[i]->sharers; *at != NULL; at = &(*at)->next) {
            struct sim_sharer *sharer = *at;

            if (sharer->version != version)
                continue;
            *at = sharer->next;
            dfs_free(sharer);
            break;
        }
    }
}

static void own_take(struct sim_copies *copies, struct sim_version *version, const struct dfs_meta *meta,
                     const struct meta_version *stored)
{
    version->own_count = stored->file.blocks_count;
    version->own = dfs_realloc_array(version->own, version->own_count + 1, sizeof(struct sim_block *));
    for (uint32_t i = 0; i < version->own_count; i++) {
        struct dfs_block_id id;

        meta_block_id(meta, meta_file_at(&stored->file, i), &id);
        version->own[i] = sim_block_of(copies, &id);
    }
}

static void layout_take(struct sim_copies *copies, struct sim_version *version, const struct dfs_meta *meta,
                        const struct meta_version *stored)
{
    unshare_all(version);
    sim_version_resize(version, meta_version_blocks(meta, stored));
    for (uint32_t i = 0; i < version->blocks_count; i++) {
        struct dfs_block_id id;

        meta_block_id(meta, meta_version_block(meta, stored, i), &id);
        version->blocks[i] = sim_block_of(copies, &id);
        if (!dfs_id_equal(&id.file, &version->file))
            sim_block_share(version->blocks[i], version);
    }
    version->size_bytes = stored->size_bytes;
    version->is_sliced = meta_version_is_sliced(stored);
    if (!version->is_sliced)
        return;
    version->root = meta_trees_find(meta->trees, stored->number)->root_id;
    own_take(copies, version, meta, stored);
}

void sim_edits_refresh(struct sim_copies *copies, const struct dfs_meta *meta)
{
    dfs_list_each(at, &copies->versions)
    {
        struct sim_version *version = dfs_container_of(at, struct sim_version, of_all);
        const struct meta_version *stored = meta_namespace_file(meta->ns, &version->file);
        const bool counts = version->committed && !version->removed;

        if (stored == NULL || stored->path == 0 || !meta_version_is_sliced(stored) ||
            meta_trees_find(meta->trees, stored->number)->root_id == version->root)
            continue;
        if (counts)
            sim_version_count(copies, version, false);
        layout_take(copies, version, meta, stored);
        if (counts)
            sim_version_count(copies, version, true);
    }
    copies->missing.count = 0;
    copies->has_stale_roots = false;
}

void sim_edits_take(struct sim_copies *copies, struct sim_version *version)
{
    const struct dfs_meta *leader = sim_host_machine(sim_cluster_meta_host(copies->run->cluster));
    const struct meta_version *stored = meta_namespace_file(leader->ns, &version->file);

    version->is_edit = true;
    if (stored != NULL && stored->path != 0)
        layout_take(copies, version, leader, stored);
    if (version->compacts)
        copies->has_compacted = copies->has_stale_roots = true;
}

const struct sim_version *sim_edits_numbered(const struct sim_copies *copies, uint64_t number)
{
    const struct dfs_meta *meta = sim_cluster_meta(copies->run->cluster);
    const struct meta_version *stored;
    meta_version_no next = 1;

    while (meta != NULL && dfs_meta_is_ready(meta) && (stored = meta_namespace_each(meta->ns, &next)) != NULL) {
        if (stored->version == number && (stored->file.flags & META_FILE_ALIAS) == 0)
            return sim_copies_version_of(copies, &stored->file.id);
    }
    return NULL;
}
