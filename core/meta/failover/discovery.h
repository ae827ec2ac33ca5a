/*
 * discovery.h - tells clients and data servers where the metadata and auth servers are (CLUSTER_MAP).
 */
#ifndef DFS_CORE_META_FAILOVER_DISCOVERY_H
#define DFS_CORE_META_FAILOVER_DISCOVERY_H

#include "core/env/cluster_map.h"
#include "core/meta/server/conn.h"
#include "core/meta/server/server.h"

struct meta_discovery {
    struct dfs_cluster_map map;
    bool is_authoritative; /* it was built by a leader that knows the other servers */
    bool has_changed;      /* in this process, so peers may have an earlier one */
    uint32_t unsynced;     /* changes of the hosts or settings */
    dfs_time_ns check_at;  /* the first step from then on builds the map again */
    /* Where the configured auth servers have responded, in their order; port 0: not yet. */
    struct dfs_addr auth[DFS_METADATA_MAX];
    dfs_time_ns invite_at;
    uint32_t invite_next; /* index of a data server */
    /* While none had joined, a data server accepted the connection of an invitation in this round, or in the last. */
    bool was_answered[2];
};

#define META_WORDS_DESERTED \
    "data servers are running, but none joins this metadata server, so changes and backups are blocked; if the " \
    "cluster was restored on another host, use that one"

/* Call after appending a record that may change the map. It is published once that is durable: peers that had revoked
 * a server because of a lost record would reject it as the next leader. */
void meta_discovery_on_append(struct dfs_meta *meta);

/* The connection of an invitation has opened. May close the peer. */
void meta_discovery_on_invited(struct dfs_meta *meta, struct meta_peer *peer);

/* Data servers are running, but none has joined. They may follow a restored copy of this metadata on another host, and
 * changes made here would then be lost. They cannot say so, because they reject a revoked identity unheard. */
bool meta_discovery_is_deserted(const struct dfs_meta *meta);

/* Sends the map at once, unless it is empty or the peer's version lacks the message. */
void meta_discovery_send(const struct dfs_meta *meta, struct meta_peer *peer);

#endif
