/*
 * discovery.h - tells clients and data servers where the metadata and auth servers are (CLUSTER_MAP).
 */
#ifndef DFS_CORE_META_PERSIST_DISCOVERY_H
#define DFS_CORE_META_PERSIST_DISCOVERY_H

#include "core/env/cluster_map.h"
#include "core/meta/server/conn.h"
#include "core/meta/server/server.h"

struct meta_discovery {
    struct dfs_cluster_map map;
    dfs_time_ns check_at; /* the first step from then on builds the map again */
    /* Where the configured auth servers have responded, in their order; port 0: not yet. */
    struct dfs_addr auth[DFS_METADATA_MAX];
    dfs_time_ns invite_at;
    uint32_t invite_next; /* index of a data server */
};

/* Sends changes of the map to all peers, and invites absent data servers. It needs no deadline: heartbeats and the
 * requests to the auth server cause enough steps. */
void meta_discovery_step(struct dfs_meta *meta);

/* Sends the map at once, unless it is empty or the peer's version lacks the message. */
void meta_discovery_send(const struct dfs_meta *meta, struct meta_peer *peer);

#endif
