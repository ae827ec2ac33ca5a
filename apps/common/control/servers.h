/* servers.h - data servers, as the commands for hosts and the agent see them. */
#ifndef DFS_APPS_COMMON_CONTROL_SERVERS_H
#define DFS_APPS_COMMON_CONTROL_SERVERS_H

#include "core/wire/message.h"

struct control_server {
    struct dfs_id node;
    char id[DFS_ID_TEXT_BYTES];
    char name[DFS_SERVER_NAME_BYTES_MAX + 1];
    struct dfs_addr addr;
    enum dfs_node_state state;
    bool is_stopped; /* or dead */
    bool is_draining;
    bool has_failed_disk;
    bool is_dispensable; /* a count has shown that it has no last replica */
    uint64_t silent_ms;  /* since its last heartbeat; 0 also stands for never */
};

/* It starts zeroed. */
struct control_servers {
    struct control_server *at;
    size_t count;
};

/* `flags` are DFS_SERVER_... */
struct control_server control_server_of(const struct dfs_w_server *record, uint32_t flags);
/* nullptr: it is not in the list. */
struct control_server *control_servers_find(const struct control_servers *servers, const struct dfs_id *node);
void control_servers_close(struct control_servers *servers);

#endif
