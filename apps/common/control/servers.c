#include "apps/common/control/servers.h"

#include "core/base/mem.h"

#include <stdio.h>

struct control_server control_server_of(const struct dfs_w_server *record, uint32_t flags)
{
    struct control_server server = {.node = record->node,
                                    .addr = record->addr,
                                    .state = (enum dfs_node_state)record->state,
                                    .is_stopped =
                                        record->state == DFS_NODE_EVICTED || record->state == DFS_NODE_MAINTENANCE,
                                    .is_draining = record->draining != 0,
                                    .has_failed_disk = (flags & DFS_SERVER_DISK_FAILED) != 0,
                                    .silent_ms = record->last_heartbeat_ms};

    dfs_id_print(&record->node, server.id);
    if (record->name.count > 0)
        (void)snprintf(server.name, sizeof server.name, "%.*s", (int)record->name.count, record->name.at);
    return server;
}

struct control_server *control_servers_find(const struct control_servers *servers, const struct dfs_id *node)
{
    for (size_t i = 0; i < servers->count; i++)
        if (dfs_id_equal(&servers->at[i].node, node))
            return &servers->at[i];
    return nullptr;
}

void control_servers_close(struct control_servers *servers)
{
    dfs_free(servers->at);
    *servers = (struct control_servers){};
}
