#include "apps/control/view.h"

#include "apps/common/control/call.h"
#include "apps/common/map_file.h"

bool view_load(struct view *view, const char *directory)
{
    struct dfs_why why;

    if (!control_has(directory, "meta.json") || control_has(directory, CONTROL_RESTORED_FILE) ||
        control_check_member(directory, &why) != DFS_OK)
        return false;
    if (control_local_read(directory, &view->local, &why) != DFS_OK || view->local.is_witness)
        return false;
    control_cached_hosts(directory, &view->hosts);
    const int own = control_find_node(&view->hosts, &view->local.node);

    if (own >= 0)
        return control_serves(&view->hosts.at[own]);
    /* A sole host has no list. One that has joined is about to learn it. */
    return !control_has(directory, CONTROL_JOIN_FILE);
}

/* With an external etcd there is no list of hosts, so this includes those that this host's server has learned. */
struct dfs_addrs view_metadata_servers(const struct view *view)
{
    const struct dfs_map_key key = dfs_map_key_of_daemon(&view->local.meta);
    const struct dfs_addr own = control_own_address(view->local.meta_listen);
    struct dfs_addrs servers = {0};
    struct dfs_learned learned;

    dfs_addrs_add(&servers, &own);
    for (int i = 0; i < view->hosts.count; i++) {
        const struct control_host *host = &view->hosts.at[i];

        if (control_serves(host) && !dfs_id_equal(&host->meta_node, &view->local.node))
            dfs_addrs_add(&servers, &host->meta);
    }
    if (view->hosts.count == 0 &&
        dfs_map_file_read(control_path(view->local.directory, "meta.json").text, &key, &learned))
        for (uint32_t i = 0; i < learned.map.meta.count; i++)
            dfs_addrs_add(&servers, &learned.map.meta.at[i]);
    return servers;
}
