#include "core/meta/content/revive.h"

#include "core/base/minmax.h"
#include "core/meta/persist/slices.h"
#include "core/meta/state/past.h"
#include "core/meta/tree/scope.h"

#include <string.h>

/* Splits off the last name. `path` keeps what precedes its slash. */
static struct dfs_text take_last(struct dfs_text *path)
{
    uint32_t first = path->count;

    while (first > 0 && path->at[first - 1] != '/')
        first--;
    const struct dfs_text name = {path->at + first, path->count - first};

    path->count = first - (first > 0);
    return name;
}

/* Whether the same names lead to `folder` in the snapshot and to `path` now, from a directory that both have. */
static bool is_same_place(const struct meta_namespace *ns, const struct meta_snapshot *snapshot, uint64_t folder,
                          struct dfs_text path)
{
    for (struct meta_past past;; folder = past.parent) {
        const struct meta_folder *live = meta_namespace_folder(ns, path.at, path.count);

        if (live != NULL && live->number == folder)
            return true;
        if (folder == snapshot->folder || !meta_past_folder(ns, snapshot->tick, folder, &past) ||
            !dfs_text_equal(take_last(&path), (struct dfs_text){past.name, (uint32_t)past.name_bytes}))
            return false;
    }
}

/* What the snapshot has at the upload's path, if the peer may read and write both; or NULL. */
static const struct meta_version *find_source(const struct meta_namespace *ns, const struct meta_peer *peer,
                                              const struct meta_upload *upload)
{
    const struct meta_snapshot *snapshot = meta_snapshots_find(&ns->snapshots, upload->revives.tick);
    const uint64_t folder = upload->revives.folder;
    const struct dfs_text path = {upload->path, upload->path_bytes};
    struct dfs_text parent = path;
    const struct dfs_text name = take_last(&parent);
    char then[META_PAST_PATH_BYTES + DFS_PATH_BYTES_MAX];
    struct meta_past past;
    size_t bytes;

    if (snapshot == NULL || !meta_past_path(ns, snapshot, folder, then, &bytes) ||
        !is_same_place(ns, snapshot, folder, parent) ||
        !meta_past_find(ns, snapshot->tick, folder, false, name.at, name.count, &past))
        return NULL;
    if (bytes > 0)
        then[bytes++] = '/';
    memcpy(then + bytes, name.at, name.count);
    if (!meta_scope_allows(peer, "rw", path) ||
        !meta_scope_allows(peer, "rw", (struct dfs_text){then, (uint32_t)bytes + name.count}))
        return NULL;
    return meta_past_version(ns, &past);
}

/* Whether the commit consists of the whole source and nothing else. */
static bool takes_only(const struct meta_upload *upload, const struct dfs_w_edit *edit,
                       const struct meta_version *source)
{
    if (upload->entry != 0 || upload->size_bytes != 0 || edit->keep_bytes != 0 ||
        edit->least_bytes != source->size_bytes)
        return false;
    if (source->size_bytes == 0)
        return !upload->is_patch;
    return upload->patches_count == 1 && upload->sources_count == 1 &&
           dfs_id_equal(&upload->sources->file, &source->file.id) && upload->sources->length == source->size_bytes;
}

enum dfs_status meta_revive(const struct dfs_meta *meta, struct meta_upload *upload, struct meta_commit *commit,
                            const char **ret_words)
{
    const struct meta_version *source = find_source(meta->ns, commit->peer, upload);

    if (source == NULL || !meta_version_is_regular(source) || !takes_only(upload, &commit->body->edit, source)) {
        *ret_words = "the snapshot's version cannot be restored to this path; copy it instead";
        return DFS_REFUSED;
    }
    commit->revived = source;
    if (meta_version_blocks(meta, source) > 0)
        commit->durable = (uint8_t)dfs_min(commit->durable, meta_version_traits(meta, source).copies_least);
    upload->durability = source->file.durability;
    upload->file_copies = source->file.copies_wanted;
    return DFS_OK;
}
