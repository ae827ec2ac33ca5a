#include "core/meta/requests/item.h"

#include "core/meta/persist/sharing.h"
#include "core/meta/state/sessions.h"

#include <string.h>

struct meta_found meta_find(const struct dfs_meta *meta, struct dfs_text path, enum dfs_kind kind)
{
    struct meta_found found = {.folder = NULL};

    if (kind == DFS_KIND_ANY || kind == DFS_KIND_FOLDER)
        found.folder = meta_namespace_folder(meta->ns, path.at, path.count);
    if (found.folder != NULL && !meta_folder_is_shown(found.folder))
        found.folder = NULL;
    if (found.folder == NULL && kind != DFS_KIND_FOLDER && path.count > 0)
        found.version = meta_namespace_current(meta->ns, path.at, path.count);
    return found;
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
    struct meta_found found =
        at != 0 ? (struct meta_found){.version = meta_namespace_entry(meta->ns, at)} : meta_find(meta, path, kind);

    if (found.version != NULL && !meta_version_is_visible(meta, found.version, session))
        found.version = NULL;
    return found;
}

struct dfs_w_state meta_state_of(const struct dfs_meta *meta, const struct meta_version *version)
{
    return (struct dfs_w_state){.generation = version->generation,
                                .is_reserved = meta_version_is_reserved(version),
                                .is_removed = version->trash != 0,
                                .is_async = meta_version_blocks(meta, version) > 0 &&
                                            version->file.durability == DFS_DURABILITY_ASYNC};
}

static struct dfs_text name_of(const struct meta_namespace *ns, meta_path_no number)
{
    const struct meta_path *path = number == 0 ? NULL : meta_path_at(&ns->paths, number);

    return path == NULL ? (struct dfs_text){.count = 0}
                        : (struct dfs_text){.at = path->text, .count = path->text_bytes};
}

_Static_assert(META_NOBODY == DFS_NOBODY,
               "META_NOBODY must equal DFS_NOBODY, because owner IDs are sent to clients unchanged");

static struct dfs_w_attributes on_wire(struct meta_attributes attributes)
{
    return (struct dfs_w_attributes){
        .mode = attributes.mode, .uid = attributes.uid, .gid = attributes.gid, .modified_ns = attributes.modified_ns};
}

static void item_of_folder(const struct dfs_meta *meta, const struct meta_folder *folder, struct dfs_w_item *ret_item)
{
    *ret_item = (struct dfs_w_item){.name = name_of(meta->ns, folder->path),
                                    .kind = DFS_KIND_FOLDER,
                                    .entry = folder->entry,
                                    .attributes = on_wire(folder->attributes),
                                    .changed_ns = folder->changed_ns};
}

void meta_item_of_version(const struct dfs_meta *meta, const struct meta_version *version, struct dfs_w_item *ret_item)
{
    const bool is_link = (version->file.flags & META_FILE_LINK) != 0;

    *ret_item = (struct dfs_w_item){.name = name_of(meta->ns, version->path),
                                    .kind = is_link ? DFS_KIND_LINK : DFS_KIND_FILE,
                                    .entry = version->entry,
                                    .attributes = on_wire(meta_version_attributes(meta->ns, version)),
                                    .changed_ns = meta_version_changed_ns(version),
                                    .size_bytes = version->size_bytes,
                                    .version = version->version,
                                    .file = version->file.id,
                                    .blocks = meta_version_blocks(meta, version)};
    if (is_link)
        ret_item->target = (struct dfs_text){.at = version->file.blocks.target, .count = (uint32_t)version->size_bytes};
}

void meta_item_of(const struct dfs_meta *meta, const struct meta_found *found, struct dfs_w_item *ret_item)
{
    if (found->folder != NULL)
        item_of_folder(meta, found->folder, ret_item);
    else
        meta_item_of_version(meta, found->version, ret_item);
}

struct meta_attributes meta_attributes_merge(struct meta_attributes before, const struct dfs_w_attributes *wanted,
                                             uint32_t sets)
{
    return (struct meta_attributes){.modified_ns =
                                        (sets & DFS_SETS_MODIFIED) != 0 ? wanted->modified_ns : before.modified_ns,
                                    .mode = (sets & DFS_SETS_MODE) != 0 ? wanted->mode : before.mode,
                                    .uid = (sets & DFS_SETS_UID) != 0 ? wanted->uid : before.uid,
                                    .gid = (sets & DFS_SETS_GID) != 0 ? wanted->gid : before.gid};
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
