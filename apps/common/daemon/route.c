#include "apps/common/daemon/route.h"

#include "apps/common/address_list.h"
#include "apps/common/map_file.h"
#include "apps/common/own_address.h"

#include <string.h>

#define CHECK_EVERY_NS (2 * DFS_SECONDS)
/* An interface that is only being restarted has its address back by then. */
#define MISSES_MAX 3

/* Debian maps a host's own name to 127.0.1.1, so only these mean that the cluster is on this host alone. */
static bool names_loopback(const char *text)
{
    return strncmp(text, "127.", 4) == 0 || strncmp(text, "[::1]:", 6) == 0 || strncmp(text, "localhost:", 10) == 0;
}

/* `like` has the wanted address family. */
static bool leads_out(const struct dfs_addr *peer, const struct dfs_addr *like, struct dfs_addr *ret_own)
{
    return peer->port != 0 && (dfs_address_is_ipv4(peer) || !dfs_address_is_ipv4(like)) &&
           dfs_address_towards(peer, ret_own) && !dfs_address_is_loopback(ret_own);
}

static bool find_in_map(const struct dfs_cluster_map *map, const struct dfs_addr *like, struct dfs_addr *ret_own)
{
    bool is_found = leads_out(&map->leader, like, ret_own);

    for (uint32_t i = 0; i < map->meta.count && !is_found; i++)
        is_found = leads_out(&map->meta.at[i], like, ret_own);
    return is_found;
}

bool dfs_route_find(struct dfs_route *route, const char *config_file, const struct dfs_daemon_config *config,
                    const struct dfs_addr *listen)
{
    const struct dfs_map_key key = dfs_map_key_of_daemon(config);
    struct dfs_address_list list = {0};
    struct dfs_addr loopback = {.port = 0};
    struct dfs_learned learned;
    struct dfs_addr peer;
    struct dfs_why why;

    *route = (struct dfs_route){.is_found = true};
    if (dfs_address_list_read(config->metadata, &list, &why) != DFS_OK)
        list.count = 0;
    for (uint32_t i = 0; i < list.count; i++) {
        if (dfs_address_resolve(list.at[i], &peer, &why) != DFS_OK)
            continue;
        if (leads_out(&peer, listen, &route->own) ||
            (list.count == 1 && names_loopback(list.at[i]) && dfs_address_towards(&peer, &route->own)))
            return true;
        if (dfs_address_is_loopback(&peer))
            loopback = peer;
    }
    if (dfs_map_file_read(config_file, &key, &learned) && find_in_map(&learned.map, listen, &route->own))
        return true;
    route->is_guess = list.count == 0 || !names_loopback(list.at[0]);
    route->is_found = (route->is_guess && dfs_address_guess(&route->own) > 0) ||
                      (loopback.port != 0 && dfs_address_towards(&loopback, &route->own));
    return route->is_found;
}

static bool has_better(const struct dfs_route *route, const struct dfs_cluster_map *map)
{
    struct dfs_addr other;

    if (find_in_map(map, &route->own, &other))
        return !dfs_address_has_ip_of(&other, &route->own) && (route->is_guess || !dfs_address_is_own(&route->own));
    const bool is_useless =
        !dfs_address_is_own(&route->own) || (route->is_guess && dfs_address_is_loopback(&route->own));

    return is_useless && dfs_address_guess(&other) > 0;
}

bool dfs_route_has_changed(struct dfs_route *route, const struct dfs_cluster_map *map, dfs_time_ns now)
{
    if (!route->is_found || now < route->check_at)
        return false;
    route->check_at = dfs_time_add(now, CHECK_EVERY_NS);
    route->misses = has_better(route, map) ? route->misses + 1 : 0;
    return route->misses >= MISSES_MAX;
}
