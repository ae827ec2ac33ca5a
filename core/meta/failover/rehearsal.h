/*
 * rehearsal.h - each metadata server probes the servers that it would need after a restart or failover: the other
 * metadata servers that are running, and the auth servers (core/wire/probe.h).
 */
#ifndef DFS_CORE_META_FAILOVER_REHEARSAL_H
#define DFS_CORE_META_FAILOVER_REHEARSAL_H

#include "core/meta/failover/servers.h"
#include "core/wire/probe.h"

struct meta_rehearsal {
    struct meta_probed {
        struct dfs_probe probe;
        uint64_t boot;                        /* of the target's process */
        uint32_t generation;                  /* grows with each new target */
    } metas[DFS_METADATA_MAX];                /* a target keeps its slot */
    struct dfs_probe auths[DFS_METADATA_MAX]; /* config.auth, then config.auth_others */
    dfs_time_ns aim_at;                       /* fair: the targets are compared with the servers next */
    dfs_time_ns due;                          /* fair: the earliest deadline of a probe */
    struct meta_rejoin *rejoins;              /* by data server; members/rejoin.h */
    uint32_t rejoins_count;
    struct dfs_obstacle result; /* for its report: meta_rehearsal_local, or a path that fails */
};

void meta_rehearsal_init(struct dfs_meta *meta);
void meta_rehearsal_close(struct dfs_meta *meta); /* before the connections */

/* For OPEN, RECV and CLOSED. false: the connection is not a probe. */
bool meta_rehearsal_on_event(struct dfs_meta *meta, const struct dfs_event *event);

/* The slot of a running metadata server, or -1. */
int meta_rehearsal_slot(const struct dfs_meta *meta, const struct dfs_id *server);
/* The results of this server's probes of another. Never NULL. */
const struct dfs_reach *meta_rehearsal_reach(const struct dfs_meta *meta, const struct dfs_id *server);

/* The name of the target of auths[index]. Returns ret_text. */
const char *meta_rehearsal_auth_name(const struct dfs_meta *meta, uint32_t index, char ret_text[DFS_HOST_TEXT_BYTES]);

/* What this server's configuration and stored state put in the way of a start. Never NULL. */
const struct dfs_obstacle *meta_rehearsal_local(const struct dfs_meta *meta);

#endif
