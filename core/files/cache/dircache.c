#include "core/files/cache/dircache.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/wire/snapshot.h"
#include "core/files/cache/listed.h"

#include <string.h>

#define PAST_CACHED_NS DFS_SECONDS

#include <stdio.h>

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

/* A snapshot never changes, so it needs no lease. It may be deleted, though, or the account may lose its scope. */
static dfs_duration_ns past_left(const struct dfs_files *files, const struct files_node *node)
{
    const dfs_duration_ns age_ns = files->clock.now - node->cached_at;

    /* A new snapshot may take the name of a deleted one at any time. */
    if (node->is_named && node->parent->past.tick == DFS_TICK_INDEX)
        return 0;
    return node->is_named && age_ns < PAST_CACHED_NS ? PAST_CACHED_NS - age_ns : 0;
}

dfs_duration_ns dfs_files_dircache_left(const struct dfs_files *files, const struct files_node *node)
{
    if (dfs_files_node_is_past(node))
        return past_left(files, node);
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
    /* No listing has the index, and no lease is recalled when it appears. */
    return dfs_files_dircache_is_complete(files, name->parent) && dfs_files_node_at(&files->nodes, name) == NULL &&
           strcmp(name->text, DFS_SNAPSHOTS_NAME) != 0;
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

void dfs_files_dircache_tag(const struct dfs_files *files, struct files_node *node, uint64_t tag, dfs_time_ns asked_at)
{
    if (!node->is_named || dfs_files_exclusions_cover(&files->exclusions, node->parent->entry, node->name, asked_at))
        tag = 0;
    /* The tag outlives the recall of a name, which may have come while the node had another name or none. */
    if (tag != 0 && tag != node->cache && node->xattrs != NULL && node->xattrs->at < node->parent->lease.excluded_until)
        node->xattrs->tag = 0;
    node->cache = tag;
    node->cached_at = files->clock.now;
}

bool dfs_files_dircache_covers_all(const struct dfs_files *files, const struct files_node *folder, dfs_time_ns asked_at)
{
    return !dfs_files_exclusions_cover(&files->exclusions, folder->entry, NULL, asked_at);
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

static void untag(const struct dfs_files *files, struct files_name *name, bool is_beside)
{
    name->is_beside = is_beside;
    struct files_node *node = dfs_files_node_at(&files->nodes, name);

    if (node != NULL)
        node->cache = 0;
}

/* false: the whole lease is returned, because that was asked for, or it is of no use. */
static bool give_up_name(struct dfs_files *files, struct files_node *folder, const struct dfs_m_recall *recall)
{
    struct files_lease *lease = &folder->lease;
    struct files_name name = {.parent = folder};

    if (recall->serial == 0 || lease->session != recall->session || lease->id != recall->lease || lease->cache == 0 ||
        lease->is_exclusive)
        return false;
    (void)snprintf(name.text, sizeof name.text, "%.*s", (int)recall->name.count, recall->name.at);
    const dfs_time_ns until = dfs_files_exclusions_add(&files->exclusions, folder->entry, name.text, files->clock.now);

    if (until == 0)
        return false;
    untag(files, &name, false);
    untag(files, &name, true);
    lease->excluded_until = until;
    lease->has_times = false;
    dfs_files_folder_gap(folder);
    return true;
}

struct lease_return {
    struct files_request base;
    struct dfs_m_lease_return message;
};

static void return_lease(struct files_request *request, enum dfs_status status, const char *words)
{
    dfs_files_tell(&request->files->adapter, DFS_CLIENT_LEASE_RETURN,
                   &dfs_container_of(request, struct lease_return, base)->message);
    dfs_files_end_status(request, status, words);
}

void dfs_files_dircache_recall(struct dfs_files *files, const struct dfs_m_recall *recall)
{
    struct dfs_m_lease_return answer = {.session = recall->session, .entry = recall->entry, .lease = recall->lease};
    struct files_node *folder = dfs_files_node_primary(&files->nodes, recall->entry);

    if (folder != NULL && give_up_name(files, folder, recall)) {
        answer.serial = recall->serial;
    } else if (folder != NULL) {
        lease_of_session(folder, recall->session);
        if (recall->lease >= folder->lease.id)
            dfs_files_dircache_drop(folder);
        if (recall->lease > folder->lease.recalled)
            folder->lease.recalled = recall->lease;
    }
    struct lease_return *request = dfs_files_request_new(files, 0, DFS_FILES_LOOKUP, sizeof *request);

    request->message = answer;
    request->base.go = return_lease;
    if (dfs_files_listed_have_expired(&request->base))
        return_lease(&request->base, DFS_OK, NULL);
}
