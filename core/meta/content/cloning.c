#include "core/meta/content/cloning.h"

#include "core/base/mem.h"
#include "core/meta/content/partial.h"
#include "core/meta/copies/margin.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/slices.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"
#include "core/meta/tree/view.h"

#include <string.h>

/* Otherwise one account could keep another from ever freeing its quota. */
static bool may_hold(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *origin)
{
    const struct meta_account *account = meta_version_account(meta->ns, origin);

    return account == NULL || account->limits.bytes == META_UNLIMITED ||
           strcmp(account->name, peer->claims.subject) == 0 || meta_scope_allows(peer, "a", dfs_text_of(""));
}

/* Copying it fails, so nobody takes the clone for a good copy. A server that is down may never return. */
bool meta_block_is_lost(const struct dfs_meta *meta, meta_block_no block)
{
    return meta_seal_is_lost(meta, meta_seal_number(meta_blockmap_block(meta->map, block))) ||
           (meta_margin_of(meta->repair, block, NULL).access == META_ACCESS_NONE && meta_nodes_have_reported(meta));
}

bool meta_may_share(const struct dfs_meta *meta, const struct meta_peer *peer, uint8_t durability, meta_block_no block)
{
    const struct meta_block *found = meta_blockmap_block(meta->map, block);

    if (durability == DFS_DURABILITY_SYNC && found->file->durability == DFS_DURABILITY_ASYNC)
        return false;
    if (found->file->copies_wanted < meta->config.replication)
        return false;
    if (meta->config.seals && meta_seal_name(meta, meta_seal_number(found)) != meta_seal_shared(meta))
        return false;
    return may_hold(meta, peer, dfs_container_of_const(found->file, struct meta_version, file)) &&
           !meta_block_is_lost(meta, block);
}

static bool may_revive(const struct dfs_meta *meta, const struct meta_upload *upload, meta_block_no block)
{
    if (upload->requires_sealed && meta_seal_number(meta_blockmap_block(meta->map, block)) == 0)
        return false;
    return !meta_block_is_lost(meta, block);
}

enum dfs_status meta_source_find(const struct dfs_meta *meta, const struct meta_peer *peer,
                                 const struct dfs_w_source *source, const struct meta_version **ret_version,
                                 const char **ret_words)
{
    const struct meta_version *version = meta_namespace_file(meta->ns, &source->file);

    *ret_version = version;
    *ret_words = "the source no longer exists";
    if (version == NULL || version->path == 0)
        return DFS_NOT_FOUND;
    *ret_words = "the account may not read the source";
    if (!meta_claims_may_read(meta, peer, version))
        return DFS_DENIED;
    *ret_words = "the source is not a regular file";
    if (!meta_version_is_regular(version))
        return DFS_BAD_REQUEST;
    *ret_words = "the range ends beyond the end of the source";
    if (source->offset + source->length > version->size_bytes)
        return DFS_BAD_REQUEST;
    *ret_words = NULL;
    return DFS_OK;
}

static bool uses_whole_blocks(const struct dfs_meta *meta, const struct meta_upload *upload)
{
    struct meta_partial partial = {.at = NULL};

    for (const struct dfs_w_source *at = upload->sources; at < upload->sources + upload->sources_count; at++)
        (void)meta_partial_add(&partial, meta_slices_of(meta, meta_namespace_file(meta->ns, &at->file), at->offset,
                                                        at->offset + at->length));
    meta_partial_finish(meta, &partial);
    dfs_free(partial.at);
    return partial.count == 0;
}

enum dfs_status meta_cloning_check(const struct dfs_meta *meta, const struct meta_peer *peer,
                                   const struct meta_upload *upload, const struct dfs_w_edit *edit, bool *ret_is_whole,
                                   const char **ret_words)
{
    const bool revives = upload->revives.tick != 0;
    uint64_t whole_bytes = 0;
    uint32_t count = 0;

    for (const struct dfs_w_source *at = upload->sources; at < upload->sources + upload->sources_count; at++) {
        const struct meta_version *version;
        const enum dfs_status status = meta_source_find(meta, peer, at, &version, ret_words);
        struct meta_slice slice;

        if (status != DFS_OK)
            return status;
        for (struct meta_slices slices = meta_slices_of(meta, version, at->offset, at->offset + at->length);
             meta_slices_next(&slices, &slice); count++) {
            *ret_words = "the copy would have too many extents; download and upload the file to defragment it";
            if (count == DFS_BLOCKS_PER_FILE_MAX)
                return DFS_TOO_LARGE;
            *ret_words = "some blocks of the source can no longer be shared; repeat the copy";
            if (revives ? !may_revive(meta, upload, slice.block)
                        : !meta_may_share(meta, peer, upload->durability, slice.block))
                return DFS_REFUSED;
            if (slice.length == meta_block_bytes(meta_blockmap_block(meta->map, slice.block)))
                whole_bytes += slice.length;
        }
    }
    *ret_words = "the source was defragmented during the copy; repeat the copy";
    if (!revives && upload->is_exact && !uses_whole_blocks(meta, upload))
        return DFS_REFUSED;
    *ret_words = NULL;
    /* Patches do not overlap, so if they also end within the file, they are all of it. */
    *ret_is_whole = upload->entry == 0 && edit->keep_bytes == 0 && upload->size_bytes == 0 && count > 0 &&
                    count <= META_COMPOSED_BLOCKS_MAX && whole_bytes == edit->least_bytes &&
                    upload->patches[upload->patches_count - 1].to == whole_bytes;
    return DFS_OK;
}

void meta_cloning_compose(const struct dfs_meta *meta, const struct meta_upload *upload,
                          struct meta_composition *composition)
{
    uint32_t room = 0;

    for (const struct dfs_w_source *at = upload->sources; at < upload->sources + upload->sources_count; at++) {
        struct meta_slices slices =
            meta_slices_of(meta, meta_namespace_file(meta->ns, &at->file), at->offset, at->offset + at->length);
        struct meta_slice slice;

        while (meta_slices_next(&slices, &slice))
            meta_compose_add_block(composition, &room, meta_blockmap_block(meta->map, slice.block));
    }
}
