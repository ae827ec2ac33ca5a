#include "core/meta/admit/resolve.h"

#include "core/meta/tree/read.h"

#include <string.h>

enum dfs_status meta_resolve(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_target *target)
{
    uint64_t *at = target->at;
    struct dfs_text *path = target->path;

    if (at == NULL || *at == 0)
        return DFS_OK;
    if (target->reach == META_REACH_INODE)
        path->count = 0;
    const struct meta_folder *folder = meta_folders_find_entry(&meta->ns->folders, *at);
    const struct meta_version *version = folder != NULL ? NULL : meta_namespace_entry(meta->ns, *at);

    if (version != NULL && (!target->may_be_file || path->count > 0))
        return DFS_NOT_A_FOLDER;
    if (version != NULL) {
        *path = meta_path_text_for(meta, peer, target->modes, version);
        return DFS_OK;
    }
    if (folder == NULL || !meta_folder_is_shown(folder))
        return DFS_NOT_FOUND;
    *at = 0;
    if (folder->path == 0)
        return DFS_OK;
    char *text = dfs_arena_take(&meta->scratch, DFS_PATH_BYTES_MAX, 1);

    DFS_ASSERT(text != NULL);
    size_t bytes = meta_path_write(meta->ns, meta_path_at(&meta->ns->paths, folder->path), text);

    if (path->count > 0 && bytes + 1 + path->count > DFS_PATH_BYTES_MAX)
        return DFS_TOO_LARGE;
    if (path->count > 0) {
        text[bytes++] = '/';
        memcpy(text + bytes, path->at, path->count);
    }
    *path = (struct dfs_text){.at = text, .count = (uint32_t)bytes + path->count};
    return DFS_OK;
}
