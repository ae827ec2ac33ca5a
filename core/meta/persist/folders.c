#include "core/meta/persist/folders.h"

#include "core/base/minmax.h"
#include "core/meta/persist/append.h"
#include "core/wire/acl.h"

#include <string.h>

/* The bits that META_MODE_FOLDER lacks. */
#define IMPLIED_UMASK 022

void meta_folder_record(const struct meta_namespace *ns, const struct meta_folder *folder,
                        struct meta_r_folder *ret_record)
{
    *ret_record = (struct meta_r_folder){.number = folder->number,
                                         .made = folder->made,
                                         .is_keyless = folder->is_keyless,
                                         .mode = folder->attributes.mode,
                                         .uid = folder->attributes.uid,
                                         .gid = folder->attributes.gid,
                                         .xattrs = {folder->attributes.xattrs, folder->attributes.xattrs_bytes},
                                         .modified_ns = folder->attributes.modified_ns,
                                         .changed_ns = folder->changed_ns,
                                         .created_ns = meta_folder_is_shown(folder) ? folder->created_ns : 0,
                                         .moved_ns = folder->moved_ns,
                                         .keyed_s = (uint32_t)dfs_max(folder->keyed_s, 1), /* the root has none */
                                         .birth = folder->birth,
                                         .newest = ns->folders.newest,
                                         .has_quota = folder->quota != NULL,
                                         .files_max = meta_folder_limits(folder).files,
                                         .bytes_max = meta_folder_limits(folder).bytes,
                                         .trash_limit = meta_trash_limit(meta_folder_limits(folder)),
                                         .entry = folder->entry != folder->number ? folder->entry : 0};
    if (folder->trash != NULL) {
        ret_record->removed_ms = folder->trash->removed_ms;
        ret_record->served_ms = folder->trash->served_ms;
        ret_record->parent_modified_ns = folder->trash->parent_modified_ns;
    }
    if (folder->path != 0) {
        const struct meta_spot spot = meta_spot_of(ns, meta_path_at(&ns->paths, folder->path));

        ret_record->parent = spot.folder;
        ret_record->name = spot.name;
    }
}

struct meta_spot meta_spot_of(const struct meta_namespace *ns, const struct meta_path *path)
{
    return (struct meta_spot){.folder = meta_folder_at(&ns->folders, path->folder)->number,
                              .name = {.at = path->text, .count = path->text_bytes}};
}

static const struct meta_folder *parent_of(const struct meta_namespace *ns, const struct meta_folder *folder)
{
    return meta_folder_at(&ns->folders, meta_path_at(&ns->paths, folder->path)->folder);
}

/* The deepest directory above the path, which may be one that only its trash keeps. */
static const struct meta_folder *deepest_above(const struct meta_namespace *ns, struct dfs_text path)
{
    struct meta_place place;

    meta_namespace_follow(ns, path.at, path.count, &place);
    return meta_folder_at(&ns->folders, place.folder);
}

static bool is_gone(const struct meta_folder *folder)
{
    return folder->path != 0 && !meta_folder_is_shown(folder);
}

const struct meta_folder *meta_path_shown_above(const struct meta_namespace *ns, struct dfs_text path)
{
    const struct meta_folder *folder = deepest_above(ns, path);

    while (is_gone(folder))
        folder = parent_of(ns, folder);
    return folder;
}

/* Directories in between are about to be implied, and then have the same default ACL. */
bool meta_path_inherit(const struct meta_namespace *ns, struct dfs_text path, enum dfs_kind kind, uint32_t umasked,
                       uint32_t *mode, struct dfs_xattrs_text *ret_xattrs)
{
    const struct meta_folder *folder = meta_path_shown_above(ns, path);

    return dfs_acl_inherit((struct dfs_text){folder->attributes.xattrs, folder->attributes.xattrs_bytes}, kind, umasked,
                           mode, ret_xattrs);
}

static bool has_same_acls(const struct meta_folder *folder, uint32_t mode, struct dfs_text acls)
{
    const struct meta_attributes *own = &folder->attributes;
    struct dfs_xattrs_text old;
    struct dfs_xattrs_text new;

    dfs_xattrs_select((struct dfs_text){own->xattrs, own->xattrs_bytes}, DFS_XATTRS_ACL, own->mode, &old);
    dfs_xattrs_select(acls, DFS_XATTRS_ACL, mode, &new);
    return dfs_text_equal(dfs_xattrs_view(&old), dfs_xattrs_view(&new)) &&
           (new.count == 0 || (own->mode & 0777) == (mode & 0777));
}

const struct meta_folder *meta_path_unfit_folder(const struct meta_namespace *ns, struct dfs_text path,
                                                 size_t *ret_path_bytes)
{
    const struct meta_folder *unfit = NULL;
    uint32_t mode = META_MODE_FOLDER;
    struct dfs_xattrs_text acls;
    struct meta_place place;

    meta_namespace_follow(ns, path.at, path.count, &place);
    const struct meta_folder *folder = meta_folder_at(&ns->folders, place.folder);

    if (!is_gone(folder))
        return NULL;
    (void)meta_path_inherit(ns, path, DFS_KIND_FOLDER, IMPLIED_UMASK, &mode, &acls);
    for (size_t with_slash = path.count - place.name_bytes; is_gone(folder); folder = parent_of(ns, folder)) {
        if (!has_same_acls(folder, mode, dfs_xattrs_view(&acls))) {
            unfit = folder;
            *ret_path_bytes = with_slash - 1;
        }
        with_slash -= meta_path_at(&ns->paths, folder->path)->text_bytes + 1u;
    }
    return unfit;
}

/* `wanted` NULL: new directories get the usual attributes. */
static struct meta_spot imply_folders(struct dfs_meta *meta, struct dfs_text path, const struct meta_attributes *wanted)
{
    struct meta_place place;
    struct meta_spot spot;
    const char *slash;
    struct meta_attributes usual = {.mode = META_MODE_FOLDER, .uid = META_NOBODY, .gid = META_NOBODY};
    struct dfs_xattrs_text xattrs;

    meta_namespace_follow(meta->ns, path.at, path.count, &place);
    spot = (struct meta_spot){.folder = meta_folder_at(&meta->ns->folders, place.folder)->number,
                              .name = {.at = place.name, .count = (uint32_t)place.name_bytes}};
    if (memchr(spot.name.at, '/', spot.name.count) == NULL)
        return spot;
    if (wanted == NULL) {
        (void)meta_path_inherit(meta->ns, path, DFS_KIND_FOLDER, IMPLIED_UMASK, &usual.mode, &xattrs);
        usual.xattrs = xattrs.at;
        usual.xattrs_bytes = xattrs.count;
        wanted = &usual;
    }
    while ((slash = memchr(spot.name.at, '/', spot.name.count)) != NULL) {
        const uint32_t bytes = (uint32_t)(slash - spot.name.at);
        const struct meta_r_folder record = {.number = meta->ns->folders.newest + 1,
                                             .parent = spot.folder,
                                             .name = {.at = spot.name.at, .count = bytes},
                                             .birth = meta_birth(meta->ns),
                                             .mode = wanted->mode,
                                             .xattrs = {wanted->xattrs, wanted->xattrs_bytes},
                                             .uid = wanted->uid,
                                             .gid = wanted->gid,
                                             .modified_ns = meta->wall,
                                             .changed_ns = meta->wall,
                                             .touched_ns = meta->wall};

        meta_append(meta, META_RECORD_FOLDER, &record);
        spot.folder = record.number;
        spot.name = (struct dfs_text){.at = slash + 1, .count = spot.name.count - bytes - 1};
    }
    return spot;
}

struct meta_spot meta_spot_make(struct dfs_meta *meta, struct dfs_text path)
{
    meta_append_group(meta);
    return imply_folders(meta, path, NULL);
}

struct meta_spot meta_spot_make_with(struct dfs_meta *meta, struct dfs_text path,
                                     const struct meta_attributes *attributes)
{
    struct meta_r_folder record;

    meta_append_group(meta);
    for (const struct meta_folder *at = deepest_above(meta->ns, path); is_gone(at); at = parent_of(meta->ns, at)) {
        meta_folder_record(meta->ns, at, &record);
        if (record.mode == attributes->mode && record.uid == attributes->uid && record.gid == attributes->gid)
            continue;
        record.mode = attributes->mode;
        record.uid = attributes->uid;
        record.gid = attributes->gid;
        record.changed_ns = meta->wall;
        meta_append(meta, META_RECORD_FOLDER, &record);
    }
    return imply_folders(meta, path, attributes);
}

void meta_folder_record_keep(const struct dfs_meta *meta, struct meta_r_folder *record)
{
    if (record->made == 0 || record->is_keyless != 0)
        record->keyed_s = (uint32_t)(meta->wall / DFS_SECONDS);
    record->made = 1;
    record->is_keyless = 0;
}

void meta_folder_keep(struct dfs_meta *meta, const struct meta_folder *folder)
{
    struct meta_r_folder record;

    if (meta_folder_is_key(folder))
        return;
    meta_folder_record(meta->ns, folder, &record);
    meta_folder_record_keep(meta, &record);
    meta_append(meta, META_RECORD_FOLDER, &record);
}

void meta_folder_keep_keyless(struct dfs_meta *meta, const struct meta_folder *folder)
{
    struct meta_r_folder record;

    meta_folder_record(meta->ns, folder, &record);
    record.made = record.is_keyless = 1;
    meta_append(meta, META_RECORD_FOLDER, &record);
}
