#include "core/files/cache/dircache.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"

dfs_duration_ns dfs_files_lease_left(const struct dfs_files *files, const struct files_node *folder)
{
    const struct files_lease *lease = &folder->lease;

    if (lease->cache == 0 || lease->changing > 0 || lease->session != files->session.id || files->session.is_lost)
        return 0;
    /* A write lease lasts as long as the session. */
    const dfs_time_ns until =
        lease->is_exclusive ? dfs_time_max(lease->until, files->session.alive_at + DFS_LEASE_NS) : lease->until;

    return until > files->clock.now ? until - files->clock.now : 0;
}

dfs_duration_ns dfs_files_dircache_left(const struct dfs_files *files, const struct files_node *node)
{
    if (!node->is_named || node->cache != node->parent->lease.cache || dfs_files_node_is_behind(node) ||
        files->clock.now - node->cached_at >= FILES_CACHED_MAX_NS)
        return 0;
    return dfs_files_lease_left(files, node->parent);
}

bool dfs_files_dircache_is_complete(const struct dfs_files *files, const struct files_node *folder)
{
    return folder->lease.is_complete && dfs_files_lease_left(files, folder) > 0 &&
           (folder->lease.is_exclusive || files->clock.now - folder->lease.complete_at < FILES_CACHED_MAX_NS);
}

void dfs_files_dircache_set_complete(const struct dfs_files *files, struct files_node *folder)
{
    folder->lease.is_complete = true;
    folder->lease.complete_at = files->clock.now;
}

bool dfs_files_dircache_lacks(const struct dfs_files *files, const struct files_name *name)
{
    return dfs_files_dircache_is_complete(files, name->parent) && dfs_files_node_at(&files->nodes, name) == NULL;
}

void dfs_files_dircache_drop(struct files_node *folder)
{
    folder->lease.cache = 0;
    folder->lease.has_times = false;
    dfs_files_folder_gap(folder);
}

static void lease_of_session(struct files_node *folder, uint64_t session)
{
    if (folder->lease.session == session)
        return;
    dfs_files_dircache_drop(folder);
    folder->lease.session = session;
    folder->lease.id = 0;
    folder->lease.recalled = 0;
}

uint64_t dfs_files_dircache_accept(const struct files_request *request, struct files_node *folder,
                                   const struct dfs_w_lease *lease)
{
    struct dfs_files *files = request->files;
    struct files_lease *held = &folder->lease;

    if (folder == files->nodes.root && lease->entry != 0 && lease->entry != folder->entry)
        folder->seen_at = 0; /* another directory lies at the mounted path now */
    if (held->is_exclusive && held->cache != 0 && lease->entry == folder->entry && request->session == held->session) {
        /* Nobody else has changed anything, whatever has become of the read lease. */
        held->id = dfs_max(held->id, lease->id);
        return held->changing > 0 || held->turn > request->turn ? 0 : held->cache;
    }
    if (lease->id == 0 || lease->entry != folder->entry || request->session != files->session.id)
        return 0;
    lease_of_session(folder, request->session);
    if (lease->id <= held->recalled || lease->id < held->id)
        return 0;
    if (lease->id != held->id || held->cache == 0) {
        dfs_files_dircache_drop(folder);
        held->id = lease->id;
        held->cache = ++files->nodes.turn;
        held->until = 0;
    }
    if (!dfs_list_linked(&held->link))
        dfs_list_push(&files->nodes.leased, &held->link);
    held->until = dfs_time_max(held->until, request->asked_at + DFS_LEASE_NS);
    return held->changing > 0 || held->turn > request->turn ? 0 : held->cache;
}

void dfs_files_dircache_tag(const struct dfs_files *files, struct files_node *node, uint64_t tag)
{
    node->cache = tag;
    node->cached_at = files->clock.now;
}

void dfs_files_dircache_begin_change(struct files_node *folder)
{
    if (folder != NULL)
        folder->lease.changing++;
}

void dfs_files_dircache_end_change(struct dfs_files *files, struct files_node *folder, bool is_known)
{
    if (folder == NULL)
        return;
    DFS_ASSERT(folder->lease.changing > 0);
    folder->lease.changing--;
    folder->lease.turn = ++files->nodes.turn;
    if (!is_known)
        dfs_files_dircache_drop(folder);
}

void dfs_files_dircache_recall(struct dfs_files *files, const struct dfs_m_recall *recall)
{
    const struct dfs_m_lease_return answer = {recall->session, recall->entry, recall->lease};
    struct files_node *folder = dfs_files_node_primary(&files->nodes, recall->entry);

    if (folder != NULL) {
        lease_of_session(folder, recall->session);
        if (recall->lease >= folder->lease.id)
            dfs_files_dircache_drop(folder);
        if (recall->lease > folder->lease.recalled)
            folder->lease.recalled = recall->lease;
    }
    dfs_files_tell(&files->adapter, DFS_CLIENT_LEASE_RETURN, &answer);
}
