#include "core/meta/content/compose.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/meta/content/put.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/tree/scope.h"

uint32_t meta_compose_own(const struct meta_upload *upload, const struct dfs_m_put_commit *body)
{
    uint32_t own = 0;

    if (!upload->composed)
        return body->blocks;
    for (uint32_t i = 0; i < body->runs_count; i++) {
        if (body->runs[i].version != 0)
            continue;
        if (body->runs[i].first != own || body->runs[i].count > upload->placed_count - own)
            return UINT32_MAX;
        own += body->runs[i].count;
    }
    return own;
}

static void add_block(struct meta_composition *to, uint32_t length_bytes, uint32_t crc32c)
{
    to->blocks++;
    to->size_bytes += length_bytes;
    to->digest = dfs_crc32c_combine(to->digest, crc32c, length_bytes);
}

static void add_own(struct meta_composition *to, const struct meta_upload *upload, uint32_t first, uint32_t count)
{
    for (uint32_t i = first; i < first + count; i++)
        add_block(to, meta_upload_plain_bytes(upload, upload->placed[i].length_bytes), upload->placed[i].crc32c);
}

/* Puts the name of a block behind the last run, or begins the next one. */
static void add_name(struct meta_composition *to, uint32_t *room, const struct dfs_id *file, uint32_t index)
{
    struct meta_run *last = to->runs_count == 0 ? NULL : &to->runs[to->runs_count - 1];

    if (last != NULL && dfs_id_equal(&last->file, file) && last->first + last->count == index) {
        last->count++;
        return;
    }
    if (to->runs_count == *room) {
        *room = *room == 0 ? 64 : 2 * *room;
        to->runs = dfs_realloc_array(to->runs, *room, sizeof *to->runs);
    }
    DFS_ASSERT(to->runs != NULL);
    to->runs[to->runs_count++] = (struct meta_run){.file = *file, .first = index, .count = 1};
}

void meta_compose_add_block(struct meta_composition *to, uint32_t *room, const struct meta_block *block)
{
    to->has_async = to->has_async || block->file->durability == DFS_DURABILITY_ASYNC;
    to->synced += block->file->durability != DFS_DURABILITY_ASYNC;
    add_block(to, meta_block_bytes(block), block->crc32c);
    add_name(to, room, &block->file->id, block->index);
}

const struct meta_version *meta_compose_base(const struct dfs_meta *meta, const struct meta_peer *peer,
                                             const struct meta_upload *upload, const struct dfs_w_edit *edit)
{
    const struct meta_version *base = meta_namespace_file(meta->ns, &edit->base);

    if (base == NULL || base->path == 0)
        return NULL;
    /* The scope was checked for the edited file. The base is of another one if it was restored while it was open. */
    if (base->entry != upload->entry)
        return meta_claims_cover(meta, peer, 'r', base) ? base : NULL;
    return meta_claims_may_reuse(meta, peer, base, meta_namespace_entry(meta->ns, upload->entry)) ? base : NULL;
}

static const struct meta_version *reused(const struct dfs_meta *meta, const struct meta_peer *peer,
                                         const struct meta_upload *upload, const struct dfs_m_put_commit *body,
                                         struct dfs_text path, uint64_t number)
{
    if (upload->entry != 0)
        return meta_compose_base(meta, peer, upload, &body->edit);
    const struct meta_version *version = meta_namespace_version(meta->ns, path.at, path.count, number);
    const struct meta_version *inode = meta_namespace_current(meta->ns, upload->path, upload->path_bytes);

    return meta_version_is_public(version) && meta_claims_may_reuse(meta, peer, version, inode) ? version : NULL;
}

static enum dfs_status durability_fault(const struct meta_upload *upload, const struct meta_composition *composition,
                                        const char **ret_words)
{
    if (!composition->has_async || upload->durability != DFS_DURABILITY_SYNC)
        return DFS_OK;
    *ret_words = "cannot store only the changes to this file, because its previous version was not synced to disk "
                 "(durability async); upload the whole file";
    return DFS_NOT_FOUND;
}

enum dfs_status meta_compose(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_upload *upload,
                             const struct dfs_m_put_commit *body, struct meta_composition *ret, const char **ret_words)
{
    const struct dfs_text path =
        body->from.count > 0 ? body->from : (struct dfs_text){.at = upload->path, .count = upload->path_bytes};
    uint32_t room = 0;

    *ret = (struct meta_composition){.own = meta_compose_own(upload, body)};
    *ret_words = NULL;
    if (!upload->composed) {
        add_own(ret, upload, 0, ret->own);
        return DFS_OK;
    }
    for (uint32_t i = 0; i < body->runs_count; i++) {
        const struct dfs_w_run *run = &body->runs[i];
        const struct meta_version *version =
            run->version == 0 ? NULL : reused(meta, peer, upload, body, path, run->version);

        if (run->count > META_COMPOSED_BLOCKS_MAX - ret->blocks) {
            *ret_words = "cannot store only the changes to this file, because it would have too many blocks; upload "
                         "the whole file";
            return DFS_TOO_LARGE;
        }
        if (run->version == 0) {
            add_own(ret, upload, run->first, run->count);
            for (uint32_t k = 0; k < run->count; k++)
                add_name(ret, &room, &upload->file, run->first + k);
            continue;
        }
        if (version == NULL || meta_version_is_sliced(version) || run->first >= meta_version_blocks(meta, version) ||
            run->count > meta_version_blocks(meta, version) - run->first) {
            *ret_words = "cannot store only the changes to this file, because its previous version no longer exists; "
                         "upload the whole file";
            return DFS_NOT_FOUND;
        }
        for (uint32_t k = 0; k < run->count; k++)
            meta_compose_add_block(ret, &room,
                                   meta_blockmap_block(meta->map, meta_version_block(meta, version, run->first + k)));
    }
    return durability_fault(upload, ret, ret_words);
}

/* Adds the first `end` blocks of another composition to an empty one. */
static void add_composed(const struct dfs_meta *meta, const struct meta_upload *upload, struct meta_composition *to,
                         uint32_t *room, const struct meta_composition *from, uint32_t end)
{
    DFS_ASSERT(from->runs_count == 0 || from->runs != NULL);
    for (uint32_t i = 0; i < from->runs_count && to->blocks < end; i++) {
        const struct meta_run *run = &from->runs[i];
        const struct meta_version *owner = meta_namespace_file(meta->ns, &run->file); /* NULL: the upload */

        for (uint32_t k = run->first; k < run->first + run->count && to->blocks < end; k++) {
            if (owner != NULL) {
                meta_compose_add_block(to, room, meta_blockmap_block(meta->map, meta_file_at(&owner->file, k)));
            } else {
                add_own(to, upload, k, 1);
                add_name(to, room, &upload->file, k);
            }
        }
    }
}

enum dfs_status meta_compose_splice(struct dfs_meta *meta, const struct meta_upload *upload, struct meta_splice splice,
                                    struct meta_composition *composition, const char **ret_words)
{
    const uint32_t end = meta_version_blocks(meta, splice.from);
    const struct meta_run *last = composition->runs_count == 0 ? NULL : &composition->runs[composition->runs_count - 1];
    struct meta_composition joined = {.own = composition->own};
    uint32_t room = 0;

    if (splice.first == end)
        return DFS_OK;
    if (splice.before_own > 0 && last != NULL &&
        (!dfs_id_equal(&last->file, &upload->file) || last->count < splice.before_own)) {
        *ret_words = "invalid append request: the appended blocks are not the last blocks of the upload";
        return DFS_BAD_REQUEST;
    }
    if ((uint64_t)composition->blocks + (end - splice.first) > META_COMPOSED_BLOCKS_MAX) {
        *ret_words =
            "cannot store only the changes to this file, because it would have too many blocks; upload the whole file";
        return DFS_TOO_LARGE;
    }
    add_composed(meta, upload, &joined, &room, composition, composition->blocks - splice.before_own);
    for (uint32_t i = splice.first; i < end; i++)
        meta_compose_add_block(&joined, &room,
                               meta_blockmap_block(meta->map, meta_version_block(meta, splice.from, i)));
    for (uint32_t i = composition->own - splice.before_own; i < composition->own; i++) {
        add_own(&joined, upload, i, 1);
        add_name(&joined, &room, &upload->file, i);
    }
    meta_composition_close(composition);
    *composition = joined;
    return durability_fault(upload, composition, ret_words);
}

void meta_composition_close(struct meta_composition *composition)
{
    dfs_free(composition->runs);
    composition->runs = NULL;
    meta_builder_free(composition->tree);
    composition->tree = NULL;
}
