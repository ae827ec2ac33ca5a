/*
 * cluster_map.h - what a machine has learned about its cluster, beyond its configuration.
 *
 * Addresses are hints: certificates decide whom a machine trusts. The struct is plain data; all zeros is empty.
 */
#ifndef DFS_CORE_ENV_CLUSTER_MAP_H
#define DFS_CORE_ENV_CLUSTER_MAP_H

#include "core/base/limits.h"
#include "core/env/env.h"

struct dfs_addrs {
    uint32_t count;
    struct dfs_addr at[DFS_METADATA_MAX];
};

/* The setting data_transport, if it is stored in the cluster. */
enum dfs_transport { DFS_TRANSPORT_UNSET, DFS_TRANSPORT_TLS, DFS_TRANSPORT_PLAIN, DFS_TRANSPORT_SEALED };

struct dfs_cluster_map {
    struct dfs_addrs meta;
    struct dfs_addrs auth;  /* the primary comes first */
    struct dfs_addr leader; /* where this machine last reached it, if that is in `meta`; otherwise port 0 */
    enum dfs_transport transport;
    bool shares_metrics; /* the setting metrics_access is "network" */
    uint32_t revoked_count;
    struct dfs_id revoked[DFS_REVOKED_MAX]; /* servers of removed control hosts */
};

bool dfs_addrs_has(const struct dfs_addrs *addrs, const struct dfs_addr *addr);
/* Ignores duplicates and port 0. A full list drops its first address. */
void dfs_addrs_add(struct dfs_addrs *addrs, const struct dfs_addr *addr);

bool dfs_cluster_map_equal(const struct dfs_cluster_map *a, const struct dfs_cluster_map *b);
bool dfs_cluster_map_revokes(const struct dfs_cluster_map *map, const struct dfs_id *node);
/* Assigns `next`, and tells the host. false: it is the same map. */
bool dfs_cluster_map_set(struct dfs_cluster_map *map, const struct dfs_cluster_map *next, const struct dfs_env *env);

#endif
