/*
 * peer_ports.h - checks that this host can open new connections to both ports of the other etcd members.
 *
 * etcd's followers need each other only for an election, so all members respond until the leader fails. The host's
 * metadata server reports the result in the status (DFS_ORDER_UNREACHED).
 */
#ifndef DFS_APPS_CONTROL_PEER_PORTS_H
#define DFS_APPS_CONTROL_PEER_PORTS_H

#include "apps/common/control/local.h"

/* Begins as zeros. */
struct peer_ports {
    dfs_time_ns check_at;
    dfs_time_ns failing_since; /* 0: the last check reached all */
};

/* Call it in each round. Now and then it blocks, for up to a second per member. */
enum dfs_status peer_ports_check(struct peer_ports *ports, const struct control_local *local,
                                 const struct control_hosts *hosts, int own, struct dfs_why *ret_why);

#endif
