/* route.h - the address of a data server that listens on all of them, and has no "advertise". */
#ifndef DFS_APPS_COMMON_DAEMON_ROUTE_H
#define DFS_APPS_COMMON_DAEMON_ROUTE_H

#include "apps/common/daemon/config.h"
#include "net_real/learned.h"

/* All zeros: the address is configured, and never changes. */
struct dfs_route {
    struct dfs_addr own;
    bool is_found;
    bool is_guess; /* no route to a metadata server was known */
    dfs_time_ns check_at;
    unsigned misses; /* consecutive checks that found a better address */
};

/* Finds the local address of a connection to the metadata servers. It may look up their names, which blocks.
 * false: this host has no usable address yet. */
bool dfs_route_find(struct dfs_route *route, const char *config_file, const struct dfs_daemon_config *config,
                    const struct dfs_addr *listen);

/* Whether the server should restart, to take another address. Cheap, and never blocks. */
bool dfs_route_has_changed(struct dfs_route *route, const struct dfs_cluster_map *map, dfs_time_ns now);

#endif
