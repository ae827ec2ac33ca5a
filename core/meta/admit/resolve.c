#include "core/meta/admit/resolve.h"

#include "core/base/minmax.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/view.h"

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

    if (version != NULL && meta_version_is_retained(meta->ns, version))
        return DFS_NOT_FOUND;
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

/* Snapshots ---------------------------------------------------------------------------------------------- */

/* `text` has META_VIEW_PATH_BYTES, and begins with the path of the view's directory. */
static void enter_view(struct meta_request *request, struct meta_view view, struct dfs_text in_view, char *text,
                       size_t bytes)
{
    struct dfs_text below = in_view;

    if (view.tick == DFS_TICK_INDEX) { /* scopes do not know the name of the snapshot */
        const char *slash = below.count == 0 ? NULL : memchr(below.at, '/', below.count);

        below = slash == NULL ? dfs_text_of("")
                              : (struct dfs_text){slash + 1, below.count - (uint32_t)(slash + 1 - below.at)};
    }
    if (bytes > 0 && below.count > 0)
        text[bytes++] = '/';
    if (below.count > 0)
        memcpy(text + bytes, below.at, below.count);
    request->view = view;
    request->in_view = in_view;
    request->typed = *request->intent.target.path;
    *request->intent.target.path = (struct dfs_text){text, (uint32_t)bytes + below.count};
}

static char *take_text(struct dfs_meta *meta)
{
    char *text = dfs_arena_take(&meta->scratch, META_VIEW_PATH_BYTES, 1);

    DFS_ASSERT(text != NULL);
    return text;
}

/* Only mounts name an index by its number. */
static enum dfs_status resolve_within(struct dfs_meta *meta, struct meta_request *request)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_target *target = &request->intent.target;
    const struct dfs_w_past *within = target->within;
    const struct meta_snapshot *snapshot = meta_snapshots_find(&ns->snapshots, within->tick);
    const struct meta_folder *folder = meta_folders_find(&ns->folders, within->folder);
    struct meta_view view = {
        .tick = within->tick, .folder = within->folder, .inode = target->at != NULL ? *target->at : 0};
    char *text = take_text(meta);
    size_t bytes = 0;

    if (within->tick == DFS_TICK_INDEX && folder != NULL && meta_folder_is_shown(folder)) {
        view = meta_view_of_index(folder);
        view.checks_modes = true;
        bytes = folder->path == 0 ? 0 : meta_path_write(ns, meta_path_at(&ns->paths, folder->path), text);
    } else if (snapshot == NULL || !meta_past_path(ns, snapshot, within->folder, text, &bytes)) {
        return DFS_NOT_FOUND;
    }
    enter_view(request, view, *target->path, text, bytes);
    return DFS_OK;
}

enum dfs_status meta_resolve_past(struct dfs_meta *meta, struct meta_request *request)
{
    const struct meta_target *target = &request->intent.target;
    struct meta_view index;
    size_t above;

    if (target->within != NULL)
        return resolve_within(meta, request);
    const enum dfs_status status = meta_resolve(meta, request->peer, target);
    struct dfs_text path = *target->path;

    while (target->past == META_ALSO_PAST_PREFIX && path.count > 0 && path.at[path.count - 1] != '/')
        path.count--;
    path = target->is_prefix ? meta_folder_of(path) : path;
    if (status != DFS_OK || (target->at != NULL && *target->at != 0) || !meta_view_split(meta, path, &index, &above))
        return status;
    const uint32_t skipped = (uint32_t)dfs_min(above + strlen(DFS_SNAPSHOTS_NAME "/"), path.count);

    enter_view(request, index, (struct dfs_text){path.at + skipped, path.count - skipped},
               memcpy(take_text(meta), path.at, above), above - (above > 0));
    return DFS_OK;
}

bool meta_target_is_read_only(const struct dfs_meta *meta, const struct meta_target *target)
{
    struct meta_view index;
    size_t above;

    if (target->path == NULL || !(target->changes || target->touches || target->adds_name) ||
        (target->at != NULL && *target->at != 0) || !meta_view_split(meta, *target->path, &index, &above))
        return false;
    /* That is how a real entry is restored. Moving its directory into place would have the same effect. */
    return !target->may_hide_index || above + strlen(DFS_SNAPSHOTS_NAME) != target->path->count ||
           meta_snapshots_has_ordinary(&meta->ns->snapshots, index.folder);
}
