#include "core/meta/state/walk.h"

#include "core/meta/state/order.h"

#include <string.h>

/* To the first file at or behind `path` in this folder, or else behind the folder. */
static void settle(struct meta_walk *walk, const struct meta_folder *folder, const struct meta_path *path)
{
    const struct meta_paths *paths = &walk->ns->paths;

    while (path == NULL || path->is_folder) {
        if (path != NULL) {
            folder = meta_folder_at(&walk->ns->folders, path->current);
            path = meta_order_at_least(paths, folder->first, "", 0);
        } else if (folder->path == 0) {
            walk->path = NULL;
            walk->text_bytes = 0;
            return;
        } else {
            path = meta_path_at(paths, folder->path);
            folder = meta_folder_at(&walk->ns->folders, path->folder);
            path = meta_order_next(paths, path);
        }
    }
    walk->path = path;
    walk->text_bytes = meta_path_write(walk->ns, path, walk->text);
}

void meta_walk_seek(struct meta_walk *walk, const struct meta_namespace *ns, const char *key, size_t key_bytes,
                    bool after)
{
    const struct meta_folder *folder;
    const struct meta_path *path;
    struct meta_place place;

    walk->ns = ns;
    meta_namespace_follow(ns, key, key_bytes, &place);
    folder = meta_folder_at(&ns->folders, place.folder);
    /* A folder that is not shown has nothing that could be met, but its place among the others counts. */
    while (folder->path != 0 && meta_path_at(&ns->paths, folder->path)->height == 0) {
        path = meta_path_at(&ns->paths, folder->path);
        place.name -= path->text_bytes + 1u;
        place.name_bytes += path->text_bytes + 1u;
        folder = meta_folder_at(&ns->folders, path->folder);
    }
    path = meta_order_at_least(&ns->paths, folder->first, place.name, place.name_bytes);
    if (after && path != NULL && !path->is_folder && meta_order_compare(path, place.name, place.name_bytes) == 0)
        path = meta_order_next(&ns->paths, path);
    settle(walk, folder, path);
}

void meta_walk_next(struct meta_walk *walk)
{
    settle(walk, meta_folder_at(&walk->ns->folders, walk->path->folder), meta_order_next(&walk->ns->paths, walk->path));
}

bool meta_walk_is_inside(struct meta_walk *walk, const char *folder, size_t folder_bytes)
{
    char key[DFS_PATH_BYTES_MAX + 1];

    if (walk->path == NULL || folder_bytes == 0)
        return walk->path != NULL;
    if (walk->text_bytes == folder_bytes && memcmp(walk->text, folder, folder_bytes) == 0)
        return true;
    memcpy(key, folder, folder_bytes);
    key[folder_bytes] = '/';
    if (memcmp(walk->text, key, walk->text_bytes < folder_bytes + 1 ? walk->text_bytes : folder_bytes + 1) < 0)
        meta_walk_seek(walk, walk->ns, key, folder_bytes + 1, false);
    return walk->path != NULL && walk->text_bytes > folder_bytes && memcmp(walk->text, key, folder_bytes + 1) == 0;
}
