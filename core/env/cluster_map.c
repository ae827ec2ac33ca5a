#include "core/env/cluster_map.h"

#include <string.h>

bool dfs_addrs_has(const struct dfs_addrs *addrs, const struct dfs_addr *addr)
{
    for (uint32_t i = 0; i < addrs->count; i++)
        if (dfs_addr_equal(&addrs->at[i], addr))
            return true;
    return false;
}

void dfs_addrs_add(struct dfs_addrs *addrs, const struct dfs_addr *addr)
{
    if (addr->port == 0 || dfs_addrs_has(addrs, addr))
        return;
    if (addrs->count == DFS_METADATA_MAX)
        memmove(addrs->at, addrs->at + 1, --addrs->count * sizeof addrs->at[0]);
    addrs->at[addrs->count++] = *addr;
}

static bool addrs_equal(const struct dfs_addrs *a, const struct dfs_addrs *b)
{
    return a->count == b->count && memcmp(a->at, b->at, a->count * sizeof a->at[0]) == 0;
}

bool dfs_cluster_map_equal(const struct dfs_cluster_map *a, const struct dfs_cluster_map *b)
{
    return addrs_equal(&a->meta, &b->meta) && addrs_equal(&a->auth, &b->auth) &&
           dfs_addr_equal(&a->leader, &b->leader) && a->transport == b->transport &&
           a->shares_metrics == b->shares_metrics && a->revoked_count == b->revoked_count &&
           memcmp(a->revoked, b->revoked, a->revoked_count * sizeof a->revoked[0]) == 0;
}

bool dfs_cluster_map_revokes(const struct dfs_cluster_map *map, const struct dfs_id *node)
{
    for (uint32_t i = 0; i < map->revoked_count; i++)
        if (dfs_id_equal(&map->revoked[i], node))
            return true;
    return false;
}

bool dfs_cluster_map_set(struct dfs_cluster_map *map, const struct dfs_cluster_map *next, const struct dfs_env *env)
{
    if (dfs_cluster_map_equal(map, next))
        return false;
    *map = *next;
    if (env->net->learned != NULL)
        env->net->learned(env->ctx, map);
    return true;
}
