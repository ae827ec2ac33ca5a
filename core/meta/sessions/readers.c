#include "core/meta/sessions/readers.h"

#include "core/meta/sessions/recall.h"
#include "core/meta/tree/inode.h"

/* The directory that contains the path, or its nearest ancestor that exists. */
static const struct meta_folder *folder_around(const struct meta_namespace *ns, struct dfs_text path)
{
    struct meta_place place = {.folder = META_ROOT};

    if (path.count > 0)
        meta_namespace_follow(ns, path.at, path.count, &place);
    return meta_folder_at(&ns->folders, place.folder);
}

void meta_readers_note_target(const struct dfs_meta *meta, meta_peer_name peer, const struct meta_target *target)
{
    const struct dfs_text path = *target->path;
    const bool is_tree = target->reach == META_REACH_TREE;
    const bool enters = (is_tree || target->reach == META_REACH_DIRECTORY) && !target->is_prefix && path.count > 0;
    const struct meta_folder *folder = enters ? meta_namespace_folder(meta->ns, path.at, path.count) : NULL;

    if (folder == NULL)
        folder = folder_around(meta->ns, path);
    meta_sight_add(meta_sights_slot(&meta->clients->sights, folder->entry, is_tree), peer, meta->now);
}

static dfs_time_ns folder_seen_at(const struct dfs_meta *meta, meta_peer_name peer, uint64_t session,
                                  const struct meta_folder *folder)
{
    struct meta_sights *sights = &meta->clients->sights;
    dfs_time_ns at = meta_sight_of_others(meta_sights_slot(sights, folder->entry, false), peer);

    if (meta_lease_is_shared(meta, folder->entry, session))
        return meta->now;
    for (;;) {
        at = dfs_time_max(at, meta_sight_of_others(meta_sights_slot(sights, folder->entry, true), peer));
        if (folder->path == 0)
            return at;
        folder = meta_folder_at(&meta->ns->folders, meta_path_at(&meta->ns->paths, folder->path)->folder);
    }
}

dfs_wall_ns meta_readers_until(const struct dfs_meta *meta, meta_peer_name peer, uint64_t session, struct dfs_text path)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_version *file = ns->aliases.count == 0 ? NULL : meta_namespace_current(ns, path.at, path.count);
    const struct meta_version *cursor = NULL;
    const struct meta_path *name;
    dfs_time_ns at = folder_seen_at(meta, peer, session, folder_around(ns, path));

    while (file != NULL && (name = meta_inode_next_name(ns, file, &cursor)) != NULL)
        at = dfs_time_max(at, folder_seen_at(meta, peer, session, meta_folder_at(&ns->folders, name->folder)));
    /* Anybody may have read anything from an earlier leader, or under its leases. */
    at = dfs_time_min(dfs_time_max(at, meta->clients->leases_end), meta->now);
    const dfs_duration_ns age_ns = dfs_time_min(meta->now - at, meta->fair - meta->clients->begun_at);

    return meta->wall - dfs_time_min(age_ns, meta->wall);
}
