/*
 * learned.h - what a host has learned about its cluster: enforces it on connections, and has it saved.
 */
#ifndef DFS_NET_REAL_LEARNED_H
#define DFS_NET_REAL_LEARNED_H

#include "core/env/cluster_map.h"
#include "net_real/log_servers.h"

struct dfs_real;

struct dfs_learned {
    struct dfs_cluster_map map;
    char journal_servers[DFS_LOG_SERVERS_BYTES]; /* "": the configured ones */
};

struct dfs_learned_store {
    const char *name; /* for the log */
    /* Runs in a pool thread, one call at a time. Returns 0 or errno. dfs_real_end waits for it. */
    int (*save)(struct dfs_learned_store *store, const struct dfs_learned *learned);
    void (*free)(struct dfs_learned_store *store);
};

/* Before the start: continues from `stored`, and saves every change in the store, which may be NULL. */
void dfs_real_remember(struct dfs_real *real, const struct dfs_learned *stored, struct dfs_learned_store *take_store);

/* The map as it was last stored or learned. */
const struct dfs_cluster_map *dfs_real_map(const struct dfs_real *real);

/* For a host whose machine has no map: takes the revocations and shares_metrics from that of another server, and
 * closes the connections of revoked identities. */
void dfs_real_adopt(struct dfs_real *real, const struct dfs_cluster_map *other);

/* The rest is for net_real. `ctx` is the struct dfs_real. */
void dfs_learned_set_map(void *ctx, const struct dfs_cluster_map *map);
void dfs_learned_set_journal_servers(void *ctx, const char *servers);
bool dfs_learned_revokes(const struct dfs_real *real, const struct dfs_peer *peer);
/* After the pool has ended. */
void dfs_learned_close(struct dfs_real *real);

#endif
