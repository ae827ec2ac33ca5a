/*
 * discovery.h - keeps the cluster map of a client or a data server up to date.
 *
 * The leader's map replaces what was known. A standby may be behind, so its map only adds addresses.
 */
#ifndef DFS_CORE_WIRE_DISCOVERY_H
#define DFS_CORE_WIRE_DISCOVERY_H

#include "core/env/cluster_map.h"
#include "core/wire/finder.h"
#include "core/wire/message.h"

struct dfs_discovery {
    const struct dfs_env *env;
    struct dfs_finder *finder; /* of the metadata servers */
    struct dfs_cluster_map map;
    bool has_heard; /* a map has arrived on this connection; the owner resets it */
};

/* `stored` is copied. The caller keeps the other arguments. */
void dfs_discovery_init(struct dfs_discovery *discovery, const struct dfs_env *env, struct dfs_finder *finder,
                        const struct dfs_cluster_map *stored);

/* CLUSTER_MAP from the server that the finder is at. */
void dfs_discovery_on_map(struct dfs_discovery *discovery, const struct dfs_m_cluster_map *message);
/* CLUSTER_MAP from any other metadata server. */
void dfs_discovery_on_hint(struct dfs_discovery *discovery, const struct dfs_m_cluster_map *message);
/* A leader has admitted this machine. If it has sent no map, its map is empty. */
void dfs_discovery_on_admitted(struct dfs_discovery *discovery);

#endif
