#include "core/meta/sessions/write_lease.h"

#include "core/base/minmax.h"
#include "core/meta/persist/append.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/sessions/session.h"

#include <string.h>

bool meta_entry_is_free(const struct dfs_meta *meta, uint64_t session, uint64_t entry)
{
    const struct meta_session *owner = entry != 0 ? meta_sessions_find(meta->sessions, session) : NULL;

    return entry == 0 ||
           (owner != NULL && owner->first_entry != 0 && entry - owner->first_entry < DFS_ENTRY_RANGE &&
            owner->reservations < META_SESSION_RESERVATIONS_MAX && meta_namespace_entry(meta->ns, entry) == NULL &&
            meta_folders_find_entry(&meta->ns->folders, entry) == NULL);
}

void meta_write_lease_append(struct dfs_meta *meta, uint64_t session, uint64_t folder)
{
    meta_append(meta, META_RECORD_HOLD, &(struct meta_r_hold){.session = session, .entry = folder, .reserves = 1});
}

const struct meta_folder *meta_write_lease_next(const struct dfs_meta *meta, uint64_t session, uint64_t *after)
{
    const struct meta_hold *hold;

    *after = dfs_max(*after, META_FOLDERS_FIRST);
    while ((hold = meta_holds_of_session(meta->sessions, session, *after)) != NULL) {
        const struct meta_folder *folder = meta_folders_find_entry(&meta->ns->folders, hold->entry);

        *after = hold->entry;
        if (folder != NULL && hold->reserves)
            return folder;
    }
    return NULL;
}

static bool is_reached(const struct meta_target *target, const char *path, size_t path_bytes)
{
    const struct dfs_text top = *target->path;

    if (top.count == 0)
        return true;
    return path_bytes >= top.count && memcmp(path, top.at, top.count) == 0 &&
           (target->is_prefix || path_bytes == top.count || path[top.count] == '/');
}

typedef dfs_time_ns (*recall_fn)(struct dfs_meta *meta, uint64_t folder, uint64_t session);

static dfs_time_ns recall_tree(struct dfs_meta *meta, const struct meta_target *target, recall_fn recall)
{
    const struct meta_session *session;
    char path[DFS_PATH_BYTES_MAX];
    dfs_time_ns until = 0;

    for (uint64_t id = 0; (session = meta_sessions_after(meta->sessions, id)) != NULL;) {
        const struct meta_folder *folder;

        id = session->id;
        for (uint64_t after = 0; (folder = meta_write_lease_next(meta, id, &after)) != NULL;) {
            if (is_reached(target, path, meta_path_write(meta->ns, meta_path_at(&meta->ns->paths, folder->path), path)))
                until = dfs_time_max(until, recall(meta, after, 0));
        }
    }
    return until;
}

static dfs_time_ns recall_target(struct dfs_meta *meta, uint64_t session, const struct meta_target *target,
                                 recall_fn recall)
{
    const struct dfs_text path = *target->path;
    const struct meta_folder *folder = NULL;
    struct meta_place place = {.folder = META_ROOT};

    if (meta->sessions->holds_by_entry.count == 0)
        return 0;
    if (target->reach == META_REACH_DIRECTORY && path.count > 0)
        folder = meta_namespace_folder(meta->ns, path.at, path.count);
    if (path.count > 0)
        meta_namespace_follow(meta->ns, path.at, path.count, &place);
    /* A removed directory that the trash keeps may be about to be created again. */
    if (folder == NULL)
        folder = meta_folder_at(&meta->ns->folders, place.folder);
    while (folder->path != 0 && !meta_folder_is_shown(folder))
        folder = meta_folder_at(&meta->ns->folders, meta_path_at(&meta->ns->paths, folder->path)->folder);
    const dfs_time_ns until = recall(meta, folder->entry, session);

    return target->reach == META_REACH_TREE ? dfs_time_max(until, recall_tree(meta, target, recall)) : until;
}

dfs_time_ns meta_recall_for_read(struct dfs_meta *meta, uint64_t session, const struct meta_target *target,
                                 bool is_patient)
{
    return recall_target(meta, session, target,
                         is_patient ? meta_write_lease_recall : meta_write_lease_recall_for_read);
}

dfs_time_ns meta_recall_for_snapshot(struct dfs_meta *meta, struct dfs_text path)
{
    return recall_target(meta, 0, &(struct meta_target){.path = &path, .reach = META_REACH_TREE},
                         meta_write_lease_recall);
}

dfs_time_ns meta_recall_for_account(struct dfs_meta *meta, struct dfs_text account)
{
    const struct meta_session *session;
    dfs_time_ns until = 0;

    for (uint64_t id = 0; (session = meta_sessions_after(meta->sessions, id)) != NULL;) {
        const bool is_its = dfs_text_equal(dfs_text_of(session->user), account);

        id = session->id;
        for (uint64_t after = 0; is_its && meta_write_lease_next(meta, id, &after) != NULL;)
            until = dfs_time_max(until, meta_write_lease_recall(meta, after, 0));
    }
    return until;
}
