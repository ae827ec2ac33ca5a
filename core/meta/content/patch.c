#include "core/meta/content/patch.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/persist/slices.h"
#include "core/meta/content/fragments.h"
#include "core/meta/content/put.h"

/* The new tree, complete below `at`. */
struct build {
    const struct dfs_meta *meta;
    const struct meta_upload *upload;
    struct meta_patching patching;
    struct meta_tree_builder *tree;
    uint64_t at;
    uint32_t block; /* of the upload: the one that was used last, and where it begins in the uploaded bytes */
    uint64_t block_position;
};

static bool sources_fit(const struct dfs_m_put_commit *body)
{
    uint32_t count = 0;

    for (const struct dfs_w_patch *patch = body->patches; patch != NULL && patch < body->patches + body->patches_count;
         patch++) {
        if (patch->source == DFS_PATCH_CLONE &&
            (count == body->sources_count || body->sources[count++].length != patch->to - patch->from))
            return false;
    }
    return count == body->sources_count;
}

enum dfs_status meta_patches_take(struct meta_upload *upload, const struct dfs_m_put_commit *body)
{
    if (body->first_patch > upload->patches_count || body->first_patch + body->patches_count > DFS_CLONE_PATCHES_MAX ||
        (body->patches_count > 0 && !upload->is_patch) || !sources_fit(body))
        return DFS_BAD_REQUEST;
    for (uint32_t i = 0, sources = 0; i < body->patches_count; i++) {
        const struct dfs_w_patch *patch = &body->patches[i];

        sources += patch->source == DFS_PATCH_CLONE;
        if (body->first_patch + i < upload->patches_count) /* a page may be repeated */
            continue;
        if (patch->from >= patch->to ||
            (upload->patches_count > 0 && patch->from < upload->patches[upload->patches_count - 1].to))
            return DFS_BAD_REQUEST;
        upload->patches = dfs_grow_array(upload->patches, upload->patches_count, sizeof *upload->patches);
        upload->patches[upload->patches_count++] = *patch;
        if (patch->source != DFS_PATCH_CLONE)
            continue;
        upload->sources = dfs_grow_array(upload->sources, upload->sources_count, sizeof *upload->sources);
        upload->sources[upload->sources_count++] = body->sources[sources - 1];
    }
    return DFS_OK;
}

/* Adds what the version has from `from` on, up to the offset `to` of the new one. Pages are reused if nothing moves. */
static void add_version(struct build *build, const struct meta_version *version, uint64_t from, uint64_t to,
                        bool is_last)
{
    struct meta_slice slice;

    if (version == NULL || to <= build->at)
        return;
    if (meta_version_is_sliced(version) && from == build->at) {
        meta_builder_add_range(build->tree, meta_version_root(build->meta, version), from, to, is_last);
        return;
    }
    for (struct meta_slices slices = meta_slices_of(build->meta, version, from, from + (to - build->at));
         meta_slices_next(&slices, &slice);) {
        slice.offset = build->at + (slice.offset - from);
        meta_builder_add_slice(build->tree, slice);
    }
}

static void add_unchanged(struct build *build, uint64_t to, bool is_last)
{
    add_version(build, build->patching.onto, build->at, dfs_min(to, build->patching.keep_bytes), is_last);
    build->at = to;
}

/* `position`: in the uploaded bytes; it never goes back. */
static void add_uploaded(struct build *build, uint64_t to, uint64_t position)
{
    const struct meta_upload *upload = build->upload;

    while (build->at < to) {
        const uint64_t block_end =
            build->block_position + meta_upload_plain_bytes(upload, upload->placed[build->block].length_bytes);

        if (block_end <= position) {
            build->block++;
            build->block_position = block_end;
            continue;
        }
        const struct dfs_w_slice slice = {build->at, (uint32_t)(position - build->block_position),
                                          (uint32_t)dfs_min(block_end - position, to - build->at)};

        meta_builder_add_piece(build->tree, (struct dfs_w_piece){slice, upload->file, build->block},
                               upload->durability == DFS_DURABILITY_ASYNC);
        build->at += slice.length;
        position += slice.length;
    }
}

/* false: the patches do not fit. */
static bool build_begin(struct build *build, struct meta_composition *composition, const char **ret_words)
{
    const struct dfs_meta *meta = build->meta;
    uint64_t used = 0;

    *ret_words = "invalid request: the changed ranges do not match the uploaded data or the file size";
    for (uint32_t i = 0; i < build->upload->patches_count; i++) {
        const struct dfs_w_patch *patch = &build->upload->patches[i];

        used += patch->source == DFS_PATCH_UPLOAD ? patch->to - patch->from : 0;
        if (patch->to > build->patching.least_bytes || used > composition->size_bytes ||
            (patch->source == DFS_PATCH_BASE && build->patching.base == NULL))
            return false;
    }
    /* The IDs of an epoch are above those of all earlier ones, even of pages that no checkpoint has. */
    build->tree =
        meta_builder_new(meta->map, meta->config.bounds.page_items, dfs_max(meta->trees->newest, meta->epoch << 40));
    composition->tree = build->tree;
    return true;
}

static enum dfs_status build_end(struct build *build, struct meta_composition *composition, const char **ret_words)
{
    composition->root = meta_builder_finish(build->tree);
    composition->size_bytes = build->at;
    composition->blocks = (uint32_t)build->tree->sums.slices;
    composition->digest = 0;
    *ret_words = "the file or this change has too many extents; copy the file to defragment it";
    if (build->at > INT64_MAX || composition->blocks > DFS_BLOCKS_PER_FILE_MAX ||
        build->tree->pieces_written > DFS_COMMIT_EXTENTS_MAX)
        return DFS_TOO_LARGE;
    *ret_words = NULL;
    return DFS_OK;
}

static struct meta_debt debt_after(const struct build *build, uint64_t added_bytes)
{
    const struct meta_version *onto = build->patching.onto;
    const struct meta_tree *tree = onto == NULL ? NULL : meta_trees_find(build->meta->trees, onto->number);
    const struct meta_sums before = onto == NULL ? (struct meta_sums){0} : meta_version_sums(build->meta, onto);
    const struct meta_sums *after = &build->tree->sums;
    struct meta_debt debt = tree == NULL ? (struct meta_debt){0} : tree->debt;

    debt.slices += after->slices - dfs_min(before.slices, after->slices);
    debt.dead_bytes += before.data_bytes + added_bytes - after->data_bytes;
    return debt;
}

enum dfs_status meta_patch(struct dfs_meta *meta, const struct meta_upload *upload, struct meta_patching patching,
                           struct meta_composition *composition, const char **ret_words)
{
    struct build build = {.meta = meta, .upload = upload, .patching = patching};
    const uint64_t kept = patching.onto == NULL ? 0 : dfs_min(patching.onto->size_bytes, patching.keep_bytes);
    const uint64_t uploaded = composition->size_bytes;
    uint64_t position = 0;
    const struct dfs_w_source *source = upload->sources;
    uint64_t reused = 0;

    if (!build_begin(&build, composition, ret_words))
        return DFS_BAD_REQUEST;
    for (uint32_t i = 0; i < upload->patches_count; i++) {
        const struct dfs_w_patch *patch = &upload->patches[i];

        add_unchanged(&build, patch->from, false);
        if (patch->source == DFS_PATCH_UPLOAD) {
            add_uploaded(&build, patch->to, position);
            position += patch->to - patch->from;
        } else if (patch->source == DFS_PATCH_BASE) {
            add_version(&build, patching.base, patch->from, patch->to, false);
            reused += patch->to - patch->from;
        } else if (patch->source == DFS_PATCH_CLONE) {
            const uint64_t before = build.tree->sums.data_bytes;

            add_version(&build, meta_namespace_file(meta->ns, &source->file), source->offset, patch->to, false);
            reused += build.tree->sums.data_bytes - before;
            source++;
        }
        build.at = patch->to;
    }
    add_unchanged(&build, dfs_max(kept, patching.least_bytes), position == uploaded);
    add_uploaded(&build, build.at + uploaded - position, position);
    composition->debt = debt_after(&build, uploaded + reused);
    composition->has_async = build.tree->sums.async_bytes > 0;
    if (!composition->has_async || upload->durability != DFS_DURABILITY_SYNC)
        return build_end(&build, composition, ret_words);
    *ret_words = "cannot sync the file, because parts of it were stored with durability async; write them again";
    return DFS_NOT_FOUND;
}

/* Replaces the longest stretches of the patch on which both versions agree. */
static void compact_range(struct build *build, const struct dfs_w_patch *patch, uint64_t position)
{
    const struct meta_patching *patching = &build->patching;
    const uint64_t end = dfs_min(patch->to, dfs_min(patching->onto->size_bytes, patching->base->size_bytes));

    for (uint64_t at = patch->from, first = at; at < end;) {
        const struct meta_slice now = meta_slice_at(build->meta, patching->onto, at, end);
        const struct meta_slice then = meta_slice_at(build->meta, patching->base, at, end);
        /* A large hole was punched after the range had been chosen. */
        const bool agrees = now.block == then.block && now.skip == then.skip &&
                            (now.block != 0 || now.length <= meta_fragment_bytes(build->meta));
        const uint64_t next = at + dfs_min(now.length, then.length);
        const uint64_t last = agrees ? next : at;

        if ((!agrees || next == end) && first < last) {
            add_unchanged(build, first, false);
            add_uploaded(build, last, position + (first - patch->from));
        }
        at = next;
        first = agrees ? first : next;
    }
}

/* Between slices. */
static uint32_t boundaries_in(const struct dfs_meta *meta, const struct meta_version *version,
                              const struct dfs_w_patch *patch)
{
    return meta_version_block_with(meta, version, patch->to - 1) - meta_version_block_with(meta, version, patch->from);
}

/* Whether another compaction of whole blocks was faster. Only a part of this one's block would be used. */
static bool is_overtaken(const struct dfs_meta *meta, const struct meta_upload *upload,
                         const struct meta_patching *patching)
{
    return upload->patches_count == 1 && meta_version_is_whole(meta, patching->onto) &&
           boundaries_in(meta, patching->onto, upload->patches) < boundaries_in(meta, patching->base, upload->patches);
}

enum dfs_status meta_patch_compact(struct dfs_meta *meta, const struct meta_upload *upload,
                                   struct meta_patching patching, struct meta_composition *composition,
                                   const char **ret_words)
{
    struct build build = {.meta = meta, .upload = upload, .patching = patching};
    uint64_t position = 0;

    *ret_words = "another host has compacted this part of the file";
    if (is_overtaken(meta, upload, &patching))
        return DFS_NOT_FOUND;
    if (!build_begin(&build, composition, ret_words) || upload->durability != DFS_DURABILITY_SYNC)
        return DFS_BAD_REQUEST;
    for (uint32_t i = 0; i < upload->patches_count; i++) {
        if (upload->patches[i].source != DFS_PATCH_UPLOAD)
            return DFS_BAD_REQUEST;
        compact_range(&build, &upload->patches[i], position);
        position += upload->patches[i].to - upload->patches[i].from;
    }
    add_unchanged(&build, patching.onto->size_bytes, true);
    /* Only a rewrite that has merged slices may cause another. Otherwise the same range could be rewritten for ever. */
    if (build.tree->sums.slices < meta_version_sums(meta, patching.onto).slices)
        composition->debt = debt_after(&build, position);
    else
        composition->debt = meta_trees_find(meta->trees, patching.onto->number)->debt;
    return build_end(&build, composition, ret_words);
}
