#include "core/wire/discovery.h"

void dfs_discovery_init(struct dfs_discovery *discovery, const struct dfs_env *env, struct dfs_finder *finder,
                        const struct dfs_cluster_map *stored)
{
    *discovery = (struct dfs_discovery){.env = env, .finder = finder, .map = *stored};
    dfs_finder_extend(finder, &discovery->map.meta, &stored->leader);
}

static void add_addresses(struct dfs_cluster_map *map, const struct dfs_m_cluster_map *message)
{
    for (uint32_t i = 0; i < message->meta_count; i++)
        dfs_addrs_add(&map->meta, &message->meta[i].addr);
    for (uint32_t i = 0; i < message->auth_count; i++)
        dfs_addrs_add(&map->auth, &message->auth[i].addr);
}

void dfs_discovery_on_hint(struct dfs_discovery *discovery, const struct dfs_m_cluster_map *message)
{
    struct dfs_cluster_map next = discovery->map;

    add_addresses(&next, message);
    dfs_addrs_add(&next.meta, &message->leader);
    discovery->finder->hint = message->leader;
    (void)dfs_cluster_map_set(&discovery->map, &next, discovery->env);
}

static void replace(struct dfs_discovery *discovery, const struct dfs_m_cluster_map *message)
{
    const struct dfs_addr *leader = dfs_finder_addr(discovery->finder);
    struct dfs_cluster_map next = {.shares_metrics = message->shares_metrics != 0,
                                   .revoked_count = message->revoked_count};

    add_addresses(&next, message);
    if (dfs_finder_is_at_learned(discovery->finder)) /* it may be the only address that works */
        dfs_addrs_add(&next.meta, leader);
    if (dfs_addrs_has(&next.meta, leader))
        next.leader = *leader;
    if (message->transport <= DFS_TRANSPORT_SEALED)
        next.transport = (enum dfs_transport)message->transport;
    for (uint32_t i = 0; i < message->revoked_count; i++)
        next.revoked[i] = message->revoked[i].node;
    (void)dfs_cluster_map_set(&discovery->map, &next, discovery->env);
}

void dfs_discovery_on_map(struct dfs_discovery *discovery, const struct dfs_m_cluster_map *message)
{
    discovery->has_heard = true;
    if (message->from_leader != 0)
        replace(discovery, message);
    else
        dfs_discovery_on_hint(discovery, message);
    discovery->finder->prefers_learned = dfs_finder_is_at_learned(discovery->finder);
}

void dfs_discovery_on_admitted(struct dfs_discovery *discovery)
{
    if (!discovery->has_heard)
        dfs_discovery_on_map(discovery, &(struct dfs_m_cluster_map){.from_leader = true});
}
