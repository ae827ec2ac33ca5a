/*
 * handover.h - the leader passes its term to a standby: on request, because few data servers reach it, because its
 * clock is wrong, or because its disk fails or is much slower than those of the standbys (failover/own_disk.h).
 *
 * It stops as for a shutdown, but without a checkpoint, and then fails with SUPERSEDED, so that its host restarts it
 * as a standby. If the successor does not claim the term within lead_timeout, any server may.
 */
#ifndef DFS_CORE_META_ADMIN_HANDOVER_H
#define DFS_CORE_META_ADMIN_HANDOVER_H

#include "core/meta/server/server.h"

struct meta_handover {
    /* In fair time. */
    dfs_time_ns reached_at; /* enough data servers were last in contact; 0: this server is not yet the leader */
    dfs_time_ns called_at;  /* `called` was seen to be in contact with one; void unless after reached_at */
    struct dfs_id called;
    dfs_time_ns fit_at;           /* its disk was last not known to be unfit, or it became the leader */
    dfs_time_ns stays_until;      /* an unfit disk causes no handover before this */
    dfs_time_ns led_at;           /* it became the leader */
    dfs_time_ns slow_stays_until; /* a slow disk causes no handover before this */
    dfs_time_ns keeps_few_until;  /* before this, a single data server is enough */
    dfs_time_ns count_at;         /* the data servers whose heartbeats are blocked are counted next */
    dfs_time_ns compare_at;       /* their probes of this server and of the standbys are compared next */
    uint64_t rated;               /* the hearing of reports by which the standbys were rated last */
    uint32_t deafness;            /* counts in a row in which they are the majority */
    uint32_t in_contact;          /* data servers, at the last step */
};

/* In each step, while the server is the leader or is stopping without a command. */
void meta_handover_step(struct dfs_meta *meta);

/* Whether the standby could replace the leader now, and serve. */
struct meta_server;
bool meta_standby_is_fit(const struct dfs_meta *meta, const struct meta_server *server);

#endif
