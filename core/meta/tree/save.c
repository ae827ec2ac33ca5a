#include "core/meta/tree/save.h"

#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/persist/snapshots.h"

#include <string.h>

static bool begin_record(struct dfs_meta *meta, uint32_t *budget)
{
    if (*budget == 0)
        return false;
    --*budget;
    meta_append_group(meta);
    return true;
}

static bool has_snapshots(const struct meta_namespace *ns, meta_folder_no folder)
{
    return meta_snapshots_of_folder(&ns->snapshots, meta_folder_at(&ns->folders, folder)->number, 0) != NULL;
}

/* A quick test for what is outside all snapshots, once its parent was saved. */
static bool may_be_needed(const struct meta_namespace *ns, const struct meta_path *path)
{
    if (path == NULL)
        return has_snapshots(ns, META_ROOT);
    return meta_rows_of_folder(&ns->rows, meta_folder_at(&ns->folders, path->folder)->number, 0) != NULL ||
           (path->is_folder && has_snapshots(ns, path->current));
}

/* NULL is the root. */
static bool save_name(struct dfs_meta *meta, const struct meta_path *path, uint32_t *budget)
{
    struct dfs_w_property properties[DFS_PROPERTIES_MAX];
    struct meta_past past;

    if (!may_be_needed(meta->ns, path) || !meta_past_live(meta->ns, path, &past) ||
        !meta_past_is_needed(meta->ns, &past))
        return true;
    if (!begin_record(meta, budget))
        return false;
    past.meaning.until = meta->ns->sequence + 1;
    const struct meta_r_row record = meta_row_record(meta, &past, properties);

    meta_append(meta, META_RECORD_ROW, &record);
    return true;
}

/* A directory that holds only trash is in no snapshot, and must not appear in them when the change shows it again. */
static bool renew_birth(struct dfs_meta *meta, const struct meta_folder *folder, uint32_t *budget)
{
    struct meta_r_folder record;

    if (meta_snapshots_from(&meta->ns->snapshots, folder->birth) == NULL)
        return true;
    if (!begin_record(meta, budget))
        return false;
    meta_folder_record(meta->ns, folder, &record);
    record.birth = meta_birth(meta->ns);
    meta_append(meta, META_RECORD_FOLDER, &record);
    return true;
}

/* The directories above the path, from the root down, because a row is needed only if one of its parent is. */
static bool save_folders(struct dfs_meta *meta, struct dfs_text path, uint32_t *budget)
{
    const struct meta_namespace *ns = meta->ns;
    meta_folder_no above = META_ROOT;
    const char *slash;

    if (!save_name(meta, NULL, budget))
        return false;
    while (path.count > 0 && (slash = memchr(path.at, '/', path.count)) != NULL) {
        const uint32_t bytes = (uint32_t)(slash - path.at);
        const meta_path_no found = bytes == 0 ? 0 : meta_paths_find(&ns->paths, above, true, path.at, bytes);

        if (found == 0)
            return true;
        const struct meta_path *name = meta_path_at(&ns->paths, found);
        const struct meta_folder *folder = meta_folder_at(&ns->folders, name->current);

        above = folder->no;
        if (!(meta_folder_is_shown(folder) ? save_name(meta, name, budget) : renew_birth(meta, folder, budget)))
            return false;
        path = (struct dfs_text){slash + 1, path.count - bytes - 1};
    }
    return true;
}

static bool save_above(struct dfs_meta *meta, const struct meta_path *name, uint32_t *budget)
{
    char text[DFS_PATH_BYTES_MAX];

    return save_folders(meta, (struct dfs_text){text, (uint32_t)meta_path_write(meta->ns, name, text)}, budget);
}

bool meta_save(struct dfs_meta *meta, struct dfs_text path, uint32_t *budget)
{
    const struct meta_namespace *ns = meta->ns;

    if (ns->snapshots.by_tick.count == 0)
        return true;
    if (!save_folders(meta, path, budget))
        return false;
    const struct meta_folder *folder = meta_namespace_folder(ns, path.at, path.count);
    const struct meta_path *own = meta_namespace_path(ns, path.at, path.count);
    const struct meta_version *file = own != NULL ? meta_path_current(ns, own) : NULL;

    if (folder != NULL && folder->path != 0 && meta_folder_is_shown(folder) &&
        !save_name(meta, meta_path_at(&ns->paths, folder->path), budget))
        return false;
    for (const struct meta_version *named = file; named != NULL;
         named = meta_namespace_alias(ns, file->entry, named == file ? NULL : named)) {
        const struct meta_path *name = meta_version_path(ns, named);

        if ((name != own && !save_above(meta, name, budget)) || !save_name(meta, name, budget))
            return false;
    }
    return true;
}

void meta_save_above(struct dfs_meta *meta, const struct meta_path *name)
{
    uint32_t budget = UINT32_MAX;

    if (meta->ns->snapshots.by_tick.count > 0)
        (void)save_above(meta, name, &budget);
}

void meta_save_implied(struct dfs_meta *meta, const struct meta_folder *folder)
{
    uint32_t budget = UINT32_MAX;

    if (!meta_folder_is_implied(folder) || meta->ns->snapshots.by_tick.count == 0)
        return;
    const struct meta_path *name = meta_path_at(&meta->ns->paths, folder->path);

    (void)(save_above(meta, name, &budget) && save_name(meta, name, &budget));
}
