#include "core/meta/tree/item.h"

#include "core/meta/persist/sharing.h"
#include "core/meta/persist/slices.h"
#include "core/meta/persist/versions.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/sessions.h"
#include "core/wire/acl.h"

#include <string.h>

struct meta_found meta_find(const struct dfs_meta *meta, struct dfs_text path, enum dfs_kind kind)
{
    struct meta_found found = {.folder = NULL};

    if (kind == DFS_KIND_ANY || kind == DFS_KIND_FOLDER)
        found.folder = meta_namespace_folder(meta->ns, path.at, path.count);
    if (found.folder != NULL && !meta_folder_is_shown(found.folder))
        found.folder = NULL;
    if (found.folder == NULL && kind != DFS_KIND_FOLDER && path.count > 0)
        found.name = meta_namespace_path(meta->ns, path.at, path.count);
    if (found.name != NULL)
        found.version = meta_path_current(meta->ns, found.name);
    return found;
}

enum dfs_kind meta_found_kind(const struct meta_found *found)
{
    return found->folder != NULL ? DFS_KIND_FOLDER : meta_version_kind(found->version);
}

struct meta_found meta_find_obstacle(const struct dfs_meta *meta, struct dfs_text path, enum dfs_kind kind,
                                     uint8_t replaces)
{
    struct meta_found found = meta_find(meta, path, (replaces & DFS_REPLACES_BESIDE) != 0 ? kind : DFS_KIND_ANY);

    if (kind != DFS_KIND_FOLDER && (replaces & DFS_REPLACES_FILE) != 0)
        found.version = NULL;
    return found;
}

struct meta_version *meta_version_removed(const struct dfs_meta *meta, struct dfs_text path_text, uint64_t number)
{
    const struct meta_path *path = meta_namespace_path(meta->ns, path_text.at, path_text.count);
    struct meta_version *version =
        number == 0 ? NULL : meta_namespace_version(meta->ns, path_text.at, path_text.count, number);

    for (meta_trash_no no = path == NULL || number != 0 ? 0 : path->trash; no != 0 && !meta_version_is_public(version);
         no = meta_trash_at(meta->ns, no)->older)
        version = meta_version_at(meta->ns, meta_trash_at(meta->ns, no)->version);
    return meta_version_is_public(version) ? version : NULL;
}

bool meta_version_is_visible(const struct dfs_meta *meta, const struct meta_version *version, uint64_t session)
{
    if (!meta_version_is_reserved(version))
        return true;
    const struct meta_hold *hold = meta_holds_find(meta->sessions, session, version->entry);

    return hold != NULL && hold->reserves;
}

struct meta_found meta_find_for(const struct dfs_meta *meta, uint64_t session, uint64_t at, struct dfs_text path,
                                enum dfs_kind kind)
{
    struct meta_found found = at != 0 ? (struct meta_found){.version = meta_namespace_entry(meta->ns, at),
                                                            .name = meta_namespace_path(meta->ns, path.at, path.count)}
                                      : meta_find(meta, path, kind);

    if (found.version != NULL && !meta_version_is_visible(meta, found.version, session))
        found.version = NULL;
    return found;
}

struct dfs_w_state meta_state_of(const struct dfs_meta *meta, const struct meta_version *version)
{
    const bool is_sliced = meta_version_is_sliced(version);

    return (struct dfs_w_state){
        .generation = version->generation,
        .is_sliced = is_sliced,
        .hole_bytes = is_sliced ? version->size_bytes - meta_version_sums(meta, version).data_bytes : 0,
        .other_names = (uint16_t)meta_version_aliases(meta->ns, version),
        .has_xattrs = meta_version_attributes(meta->ns, version).xattrs_bytes > 0,
        .is_reserved = meta_version_is_reserved(version),
        .is_removed = version->trash != 0,
        .is_async = meta_version_blocks(meta, version) > 0 && version->file.durability == DFS_DURABILITY_ASYNC};
}

struct dfs_w_state meta_state_of_found(const struct dfs_meta *meta, const struct meta_found *found)
{
    return found->folder != NULL ? (struct dfs_w_state){.has_xattrs = found->folder->attributes.xattrs_bytes > 0}
                                 : meta_state_of(meta, found->version);
}

struct meta_attributes meta_found_attributes(const struct dfs_meta *meta, const struct meta_found *found)
{
    return found->folder != NULL ? found->folder->attributes : meta_version_attributes(meta->ns, found->version);
}

static struct dfs_text name_of(const struct meta_namespace *ns, meta_path_no number)
{
    const struct meta_path *path = number == 0 ? NULL : meta_path_at(&ns->paths, number);

    return path == NULL ? (struct dfs_text){.count = 0}
                        : (struct dfs_text){.at = path->text, .count = path->text_bytes};
}

static_assert(META_NOBODY == DFS_NOBODY,
              "META_NOBODY must equal DFS_NOBODY, because owner IDs are sent to clients unchanged");

struct dfs_w_attributes meta_attributes_shown(const struct dfs_meta *meta, const struct meta_peer *peer,
                                              struct meta_attributes attributes)
{
    const uint32_t mode =
        dfs_previous_mode(peer->acls, (struct dfs_text){attributes.xattrs, attributes.xattrs_bytes}, attributes.mode);

    if (mode != attributes.mode && peer->acls == DFS_ACLS_UNKNOWN)
        meta->answers->guessed_for = peer;
    return (struct dfs_w_attributes){
        .mode = mode, .uid = attributes.uid, .gid = attributes.gid, .modified_ns = attributes.modified_ns};
}

static void item_of_folder(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_folder *folder,
                           struct dfs_w_item *ret_item)
{
    *ret_item = (struct dfs_w_item){.name = name_of(meta->ns, folder->path),
                                    .kind = DFS_KIND_FOLDER,
                                    .entry = folder->entry,
                                    .attributes = meta_attributes_shown(meta, peer, folder->attributes),
                                    .changed_ns = folder->changed_ns};
}

void meta_item_of_version(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *version,
                          const struct meta_path *name, struct dfs_w_item *ret_item)
{
    const bool is_link = (version->file.flags & META_FILE_LINK) != 0;
    const bool has_aliases = meta_namespace_alias(meta->ns, version->entry, NULL) != NULL;
    const struct meta_version *linked = name != NULL && has_aliases ? meta_path_current(meta->ns, name) : NULL;
    /* Otherwise the client came by a name that the file has lost. */
    const bool has_name = (linked != NULL && linked->entry == version->entry) ||
                          (name != NULL && name == meta_version_path(meta->ns, version));

    meta_version_note_shown(meta->ns, version);
    *ret_item =
        (struct dfs_w_item){.name = has_name ? (struct dfs_text){name->text, name->text_bytes} : dfs_text_of(""),
                            .kind = (uint8_t)meta_version_kind(version),
                            .entry = version->entry,
                            .attributes = meta_attributes_shown(meta, peer, meta_version_attributes(meta->ns, version)),
                            .changed_ns = meta_version_changed_ns(version),
                            .size_bytes = version->size_bytes,
                            .version = version->version,
                            .file = version->file.id,
                            .blocks = meta_version_blocks(meta, version)};
    if (is_link)
        ret_item->target = (struct dfs_text){.at = version->file.blocks.target, .count = (uint32_t)version->size_bytes};
}

void meta_item_of(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_found *found,
                  struct dfs_w_item *ret_item)
{
    if (found->folder != NULL)
        item_of_folder(meta, peer, found->folder, ret_item);
    else
        meta_item_of_version(meta, peer, found->version, found->name, ret_item);
}

struct meta_attributes meta_attributes_merge(struct meta_attributes before, const struct dfs_w_attributes *wanted,
                                             uint32_t sets)
{
    if ((sets & DFS_SETS_NO_SET_ID) != 0)
        before.mode = dfs_mode_without_set_id(before.mode);
    return (struct meta_attributes){.modified_ns =
                                        (sets & DFS_SETS_MODIFIED) != 0 ? wanted->modified_ns : before.modified_ns,
                                    .mode = (sets & DFS_SETS_MODE) != 0 ? wanted->mode : before.mode,
                                    .uid = (sets & DFS_SETS_UID) != 0 ? wanted->uid : before.uid,
                                    .gid = (sets & DFS_SETS_GID) != 0 ? wanted->gid : before.gid,
                                    .xattrs = before.xattrs,
                                    .xattrs_bytes = before.xattrs_bytes};
}

enum dfs_status meta_folder_around(const struct dfs_meta *meta, struct dfs_text path, struct meta_folder **ret_folder)
{
    struct meta_found around;

    while (path.count > 0 && path.at[path.count - 1] != '/')
        path.count--;
    path.count -= path.count > 0;
    around = meta_find(meta, path, DFS_KIND_ANY);
    *ret_folder = around.folder;
    if (around.folder != NULL)
        return DFS_OK;
    return around.version != NULL ? DFS_NOT_A_FOLDER : DFS_NOT_FOUND;
}
