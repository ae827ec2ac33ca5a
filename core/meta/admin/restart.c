#include "core/meta/admin/restart.h"

#include "core/meta/members/rejoin.h"
#include "core/meta/persist/hosts.h"

#include <string.h>

static bool reaches_all_auths(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i <= meta->config.auth_others.count; i++) {
        if (!dfs_reach_is_steady(&meta->rehearsal->auths[i].reach))
            return false;
    }
    return true;
}

static bool reaches_all_standbys(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++) {
        const struct dfs_probe *probe = &meta->rehearsal->metas[i].probe;

        if (probe->target.role != DFS_ROLE_NONE && !dfs_reach_is_steady(&probe->reach))
            return false;
    }
    return true;
}

/* If the leader misses such a server too, the prober is not to blame, and another check names that server. */
static const struct dfs_obstacle *if_it_counts(const struct dfs_meta *meta, const struct dfs_obstacle *obstacle)
{
    if (obstacle->kind == DFS_OBSTACLE_NONE || (obstacle->kind == DFS_OBSTACLE_AUTH_PATH && !reaches_all_auths(meta)) ||
        (obstacle->kind == DFS_OBSTACLE_META_PATH && !reaches_all_standbys(meta)))
        return NULL;
    return obstacle;
}

/* A missing key is reported beside the obstacle, which may be one that does not count. */
static const struct dfs_obstacle *of_missing_key(uint8_t missing_key)
{
    static const struct dfs_obstacle obstacles[] = {
        [DFS_MISSING_CA_KEY] = {DFS_OBSTACLE_CA_KEY, "the CA's key is missing, so joins, renewals and backups fail"},
        [DFS_MISSING_AUTH_KEY] = {DFS_OBSTACLE_KEY, "dfs-auth cannot restart: its key or certificate is missing"},
        [DFS_MISSING_META_KEY] = {DFS_OBSTACLE_KEY, "dfs-meta cannot restart: its key or certificate is missing"}};

    return missing_key == DFS_MISSING_NO_KEY || missing_key > DFS_MISSING_META_KEY ? NULL : &obstacles[missing_key];
}

const struct dfs_obstacle *meta_restart_of_metadata(const struct dfs_meta *meta, const struct dfs_id *server)
{
    const struct meta_server *other = meta_servers_find(meta->servers, server);
    const bool is_own = dfs_id_equal(server, &meta->config.node);

    if (!is_own && (other == NULL || !meta_server_is_heard(meta, other)))
        return NULL;
    const struct dfs_obstacle *found = if_it_counts(meta, is_own ? meta_rehearsal_local(meta) : &other->obstacle);

    return found != NULL ? found : of_missing_key(is_own ? meta->config.host.missing_key : other->told.missing_key);
}

const struct dfs_obstacle *meta_restart_of_auth(const struct dfs_meta *meta, uint32_t index)
{
    static const struct dfs_obstacle drops_large = {DFS_OBSTACLE_AUTH_PATH,
                                                    "the metadata leader cannot exchange large messages with dfs-auth"};
    const struct dfs_probe *probe = &meta->rehearsal->auths[index];

    if (dfs_reach_is_broken(&probe->reach) && probe->reach.cause == DFS_TOO_LARGE)
        return &drops_large;
    return if_it_counts(meta, &probe->reported);
}

static bool shares_host(const struct dfs_meta *meta, const struct dfs_id *server, uint32_t auth)
{
    const struct dfs_addr *addr = &meta->rehearsal->auths[auth].target.addr;
    const struct dfs_w_host *host = meta_hosts_find(&meta->hosts->record, server);
    const struct meta_server *reported = meta_servers_find(meta->servers, server);

    if (host != NULL)
        return dfs_addr_equal(&host->auth, addr);
    if (reported != NULL)
        return memcmp(reported->told.addr.ip, addr->ip, sizeof addr->ip) == 0;
    return auth == 0 && dfs_id_equal(server, &meta->config.node);
}

static bool prevents_restart(const struct dfs_obstacle *obstacle)
{
    return obstacle != NULL && obstacle->kind != DFS_OBSTACLE_CA_KEY && obstacle->kind != DFS_OBSTACLE_WITNESS;
}

const char *meta_restart_obstacle(const struct dfs_meta *meta, const struct dfs_id *server)
{
    const struct meta_node *node = meta_node_by_id(meta, server);
    const struct dfs_obstacle *obstacle = meta_restart_of_metadata(meta, server);

    if (node != NULL)
        return meta_rejoin_obstacle(meta, node);
    for (uint32_t i = 0; i <= meta->config.auth_others.count && !prevents_restart(obstacle); i++)
        obstacle = shares_host(meta, server, i) ? meta_restart_of_auth(meta, i) : NULL;
    if (prevents_restart(obstacle))
        return obstacle->words;
    return dfs_id_equal(server, &meta->config.node) && meta_rejoin_stranded(meta, server) != NULL
               ? "some data servers could not connect to it again; see dfs status"
               : NULL;
}
