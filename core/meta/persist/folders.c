#include "core/meta/persist/folders.h"

#include "core/meta/persist/append.h"

#include <string.h>

void meta_folder_record(const struct meta_namespace *ns, const struct meta_folder *folder,
                        struct meta_r_folder *ret_record)
{
    *ret_record = (struct meta_r_folder){.number = folder->number,
                                         .made = folder->made,
                                         .mode = folder->attributes.mode,
                                         .uid = folder->attributes.uid,
                                         .gid = folder->attributes.gid,
                                         .xattrs = {folder->attributes.xattrs, folder->attributes.xattrs_bytes},
                                         .modified_ns = folder->attributes.modified_ns,
                                         .changed_ns = folder->changed_ns,
                                         .newest = ns->folders.newest,
                                         .has_quota = folder->quota != NULL,
                                         .files_max = meta_folder_limits(folder).files,
                                         .bytes_max = meta_folder_limits(folder).bytes,
                                         .entry = folder->entry != folder->number ? folder->entry : 0};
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

struct meta_spot meta_spot_make(struct dfs_meta *meta, struct dfs_text path)
{
    struct meta_place place;
    struct meta_spot spot;
    const char *slash;

    meta_append_group(meta);
    meta_namespace_follow(meta->ns, path.at, path.count, &place);
    spot = (struct meta_spot){.folder = meta_folder_at(&meta->ns->folders, place.folder)->number,
                              .name = {.at = place.name, .count = (uint32_t)place.name_bytes}};
    while ((slash = memchr(spot.name.at, '/', spot.name.count)) != NULL) {
        const uint32_t bytes = (uint32_t)(slash - spot.name.at);
        const struct meta_r_folder record = {.number = meta->ns->folders.newest + 1,
                                             .parent = spot.folder,
                                             .name = {.at = spot.name.at, .count = bytes},
                                             .mode = META_MODE_FOLDER,
                                             .uid = META_NOBODY,
                                             .gid = META_NOBODY,
                                             .modified_ns = meta->wall,
                                             .changed_ns = meta->wall,
                                             .touched_ns = meta->wall};

        meta_append(meta, META_RECORD_FOLDER, &record);
        spot.folder = record.number;
        spot.name = (struct dfs_text){.at = slash + 1, .count = spot.name.count - bytes - 1};
    }
    return spot;
}

void meta_folder_keep(struct dfs_meta *meta, const struct meta_folder *folder)
{
    struct meta_r_folder record;

    if (folder->made)
        return;
    meta_folder_record(meta->ns, folder, &record);
    record.made = 1;
    meta_append(meta, META_RECORD_FOLDER, &record);
}
