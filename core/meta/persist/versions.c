#include "core/meta/persist/versions.h"

#include "core/meta/persist/seal.h"
#include "core/meta/state/arrival.h"
#include "core/meta/state/properties.h"
#include "core/meta/state/trees.h"

#include <string.h>

enum dfs_kind meta_version_kind(const struct meta_version *version)
{
    if ((version->file.flags & META_FILE_LINK) != 0)
        return DFS_KIND_LINK;
    if ((version->marks & META_VERSION_FIFO) != 0)
        return DFS_KIND_FIFO;
    return (version->marks & META_VERSION_SOCKET) != 0 ? DFS_KIND_SOCKET : DFS_KIND_FILE;
}

struct dfs_text meta_version_account_name(const struct dfs_meta *meta, const struct meta_version *version)
{
    const struct meta_account *account = meta_version_account(meta->ns, version);

    return dfs_text_of(account != NULL ? account->name : "");
}

struct dfs_w_origin meta_version_origin(const struct dfs_meta *meta, const struct meta_version *version)
{
    const void *stored = meta_properties_origin(meta->properties, version->number);
    struct dfs_w_origin origin = {0};

    static_assert(sizeof origin == META_ORIGIN_BYTES, "the state stores the struct as it is");
    if (stored != NULL)
        memcpy(&origin, stored, sizeof origin);
    return origin;
}

void meta_version_record(const struct dfs_meta *meta, const struct meta_version *version,
                         struct meta_r_file_2 *ret_record)
{
    const struct meta_path *path = meta_version_path(meta->ns, version);
    const struct meta_attributes attributes = meta_version_attributes(meta->ns, version);

    *ret_record = (struct meta_r_file_2){
        .file = version->file.id,
        .folder = meta_folder_at(&meta->ns->folders, path->folder)->number,
        .name = {.at = path->text, .count = path->text_bytes},
        .current = version->trash == 0,
        .version = version->version,
        .serial = version->serial,
        .created_ms = version->created_ms,
        .removed_ms = meta_version_removed_ms(meta->ns, version),
        .size_bytes = version->size_bytes,
        .digest = version->digest,
        .block_size_bytes = version->block_size_bytes,
        .even = (version->file.flags & META_FILE_EVEN) != 0,
        .blocks = version->file.blocks_count,
        .copies_wanted = version->file.copies_wanted,
        .choice = version->file.choice,
        .ack = version->file.ack,
        .durability = version->file.durability,
        .secret = meta_seal_name(meta, version->secret),
        .entry = version->entry,
        .mode = attributes.mode,
        .uid = attributes.uid,
        .gid = attributes.gid,
        .modified_ns = attributes.modified_ns,
        .changed_s = version->changed_s,
        .changed_ms = version->changed_ms,
        .stored_ms = meta_version_stored_ms(version),
        .named_ms = meta_version_named_ms(version),
        .generation = version->generation,
        .is_reserved = (version->marks & META_VERSION_RESERVED) != 0,
        .is_spilled = (version->marks & META_VERSION_SPILLED) != 0,
        .is_sliced = meta_version_is_sliced(version),
        .root = meta_version_is_sliced(version) ? meta_trees_find(meta->trees, version->number)->root_id : 0,
        .is_alias = (version->file.flags & META_FILE_ALIAS) != 0,
        .special = meta_version_kind(version) >= DFS_KIND_FIFO ? (uint8_t)meta_version_kind(version) : 0,
        .xattrs = {attributes.xattrs, attributes.xattrs_bytes},
    };
    *(ret_record->is_alias != 0 ? &ret_record->linker : &ret_record->account) =
        meta_version_account_name(meta, version);
    if ((version->file.flags & META_FILE_LINK) != 0)
        ret_record->target =
            (struct dfs_text){.at = version->file.blocks.target, .count = (uint32_t)version->size_bytes};
}
