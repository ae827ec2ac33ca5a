#include "core/meta/tree/directory.h"

#include "core/base/minmax.h"
#include "core/base/utf8.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/tree/object.h"

#include <stdio.h>

/* Longer names lose their end when they are set aside. */
#define ASIDE_NAME_BYTES 200

/* Appends: the folder is there only for what lies in it. `name`: a new one, or NULL. */
static void unmake(struct dfs_meta *meta, const struct meta_folder *folder, const struct dfs_text *name, bool to_trash)
{
    struct meta_r_folder record;

    meta_folder_record(meta->ns, folder, &record);
    record.made = 0;
    record.has_quota = 0;
    /* Its trash may keep it, and a new directory of that name then takes it over, but not its inode number. */
    if (folder->first == 0 && (to_trash || meta_folder_is_in_use(meta->ns, folder)))
        record.entry = ++record.newest;
    if (folder->first == 0) /* otherwise its parent keeps the entry */
        record.touched_ns = meta->wall;
    if (name != NULL)
        record.name = *name;
    if (to_trash) {
        record.removed_ms = dfs_max(meta->wall / DFS_MILLISECONDS, 1);
        record.served_ms = meta_served_ms(meta);
        record.parent_modified_ns = meta_folder_parent(meta->ns, folder)->attributes.modified_ns;
    }
    meta_append(meta, META_RECORD_FOLDER, &record);
}

void meta_folder_unmake(struct dfs_meta *meta, const struct meta_folder *folder, bool skips_trash)
{
    unmake(meta, folder, NULL, !skips_trash);
}

void meta_folder_revive(struct dfs_meta *meta, const struct meta_folder *folder)
{
    struct meta_r_folder record;

    meta_folder_record(meta->ns, folder, &record);
    meta_folder_record_keep(meta, &record);
    if (!meta_folder_is_shown(folder)) {
        record.birth = meta_birth(meta->ns);
        record.changed_ns = record.touched_ns = meta->wall;
    }
    meta_append(meta, META_RECORD_FOLDER, &record);
}

void meta_folder_purge(struct dfs_meta *meta, const struct meta_folder *folder)
{
    struct meta_r_folder record;

    meta_folder_record(meta->ns, folder, &record);
    record.removed_ms = 0;
    meta_append(meta, META_RECORD_FOLDER, &record);
}

bool meta_folder_would_hide(const struct meta_namespace *ns, const struct meta_folder *folder)
{
    for (; !meta_folder_is_shown(folder); folder = meta_folder_parent(ns, folder)) {
        const struct meta_path *name = meta_path_at(&ns->paths, folder->path);
        const meta_path_no file = meta_paths_find(&ns->paths, name->folder, false, name->text, name->text_bytes);

        if (file != 0 && meta_path_at(&ns->paths, file)->current != 0)
            return true;
    }
    return false;
}

/* Its removed versions keep their names, in a directory "NAME (removed NUMBER)". */
static void set_aside(struct dfs_meta *meta, const struct meta_folder *folder)
{
    const struct meta_path *path = meta_path_at(&meta->ns->paths, folder->path);
    uint64_t number = folder->number & (META_FOLDERS_FIRST - 1);
    char text[ASIDE_NAME_BYTES + META_ASIDE_BYTES + 1];
    struct dfs_text name = {.at = text};
    int cut = path->text_bytes < ASIDE_NAME_BYTES ? path->text_bytes : ASIDE_NAME_BYTES;

    while (cut < path->text_bytes && dfs_utf8_continues(path->text[cut]))
        cut--; /* not within a character */
    do {
        name.count =
            (uint32_t)snprintf(text, sizeof text, "%.*s (removed %llu)", cut, path->text, (unsigned long long)number++);
    } while (meta_paths_find(&meta->ns->paths, path->folder, true, text, name.count) != 0);
    unmake(meta, folder, &name, false);
}

void meta_folder_place(struct dfs_meta *meta, const struct meta_folder *folder, struct meta_spot spot,
                       struct dfs_text to_path)
{
    const struct meta_folder *there = meta_namespace_folder(meta->ns, to_path.at, to_path.count);
    struct meta_r_folder record;

    if (there != NULL && meta_folder_is_in_use(meta->ns, there))
        set_aside(meta, there);
    meta_folder_record(meta->ns, folder, &record);
    record.from = record.parent;
    record.birth = meta_birth(meta->ns);
    record.parent = spot.folder;
    record.name = spot.name;
    record.moved_ns = meta->wall;
    record.changed_ns = meta->wall;
    record.touched_ns = meta->wall;
    meta_append(meta, META_RECORD_FOLDER, &record);
}

static void set_unfit_aside(struct dfs_meta *meta, struct dfs_text path)
{
    size_t path_bytes = 0;
    const struct meta_folder *unfit = meta_path_unfit_folder(meta->ns, path, &path_bytes);

    meta_append_group(meta);
    if (unfit != NULL && meta_folder_fits(meta->ns, unfit, path_bytes + META_ASIDE_BYTES))
        set_aside(meta, unfit);
}

struct meta_spot meta_spot_make_for_new(struct dfs_meta *meta, struct dfs_text path)
{
    set_unfit_aside(meta, path);
    return meta_spot_make(meta, path);
}

/* Root has access to all files, but its mkdir -p may let everybody in. A directory without an owner is shown with each
 * mount's default user. */
static bool admits_others(const struct meta_attributes *made, const struct meta_attributes *removed)
{
    return made->uid != removed->uid && made->uid != META_NOBODY && removed->uid != META_NOBODY &&
           (made->uid != 0 || (made->mode & ~removed->mode & 01u) != 0);
}

struct meta_spot meta_spot_make_for_folder(struct dfs_meta *meta, struct dfs_text path,
                                           const struct meta_attributes *made)
{
    const struct meta_spot spot = meta_spot_make_for_new(meta, path);
    const struct meta_folder *removed = meta_namespace_folder(meta->ns, path.at, path.count);

    if (removed != NULL && !meta_folder_is_shown(removed) && admits_others(made, &removed->attributes) &&
        meta_folder_fits(meta->ns, removed, path.count + META_ASIDE_BYTES))
        set_aside(meta, removed);
    return spot;
}

struct meta_spot meta_spot_make_for_object(struct dfs_meta *meta, struct dfs_text path)
{
    struct dfs_xattrs_text room;
    const struct meta_attributes attributes = meta_object_attributes(meta, path, DFS_KIND_FOLDER, NULL, &room);

    set_unfit_aside(meta, path);
    return meta_spot_make_with(meta, path, &attributes);
}

void meta_folder_step_aside(struct dfs_meta *meta, const struct meta_folder *folder)
{
    const meta_folder_no parent = meta_path_at(&meta->ns->paths, folder->path)->folder;
    struct meta_r_folder record;
    char name[sizeof "4294967295"];
    unsigned number = 0;

    meta_folder_record(meta->ns, folder, &record);
    do {
        record.name = (struct dfs_text){name, (uint32_t)snprintf(name, sizeof name, "%u", number++)};
    } while (meta_paths_find(&meta->ns->paths, parent, true, name, record.name.count) != 0);
    meta_append(meta, META_RECORD_FOLDER, &record);
}

void meta_attributes_append(struct dfs_meta *meta, const struct meta_found *found,
                            const struct meta_attributes *attributes)
{
    const struct dfs_text xattrs = {attributes->xattrs, attributes->xattrs_bytes};
    struct meta_r_folder record;

    if (found->folder == NULL) {
        const struct meta_ctime ctime = meta_version_next_ctime(found->version, meta->wall);

        meta_append(meta, META_RECORD_ATTRIBUTES,
                    &(struct meta_r_attributes){.file = found->version->file.id,
                                                .mode = attributes->mode,
                                                .uid = attributes->uid,
                                                .gid = attributes->gid,
                                                .modified_ns = attributes->modified_ns,
                                                .changed_s = ctime.s,
                                                .changed_ms = ctime.ms,
                                                .xattrs = xattrs});
        return;
    }
    meta_folder_record(meta->ns, found->folder, &record);
    meta_folder_record_keep(meta, &record); /* a folder of which a client has set something stays */
    record.mode = attributes->mode;
    record.uid = attributes->uid;
    record.gid = attributes->gid;
    record.modified_ns = attributes->modified_ns;
    record.changed_ns = meta->wall;
    record.xattrs = xattrs;
    meta_append(meta, META_RECORD_FOLDER, &record);
}
