/*
 * standby_probes.h - the leader checks that each standby returns a datagram.
 *
 * Nothing else uses a standby's UDP port, and it would evict all data servers if it led without receiving their
 * heartbeats. rehearsal.h tests its TCP port.
 */
#ifndef DFS_CORE_META_FAILOVER_STANDBY_PROBES_H
#define DFS_CORE_META_FAILOVER_STANDBY_PROBES_H

#include "core/meta/server/server.h"

struct meta_server;

/* All zeros is the initial state. */
struct meta_standby_probes {
    struct meta_standby_probe {
        struct dfs_id id;
        uint64_t boot; /* of the standby's process */
        struct dfs_addr addr;
        uint64_t nonce;    /* of the datagram that it has yet to return; 0: none */
        uint32_t silences; /* rounds in a row in which it returned none */
    } at[DFS_METADATA_MAX];
    uint32_t count;
    dfs_time_ns due;       /* fair time; 0: no round is planned */
    dfs_time_ns repeat_at; /* fair time, for the datagrams */
    bool receives;         /* a datagram has arrived in this round, so this server's own port is open */
};

/* Takes every EV_DATAGRAM, on a standby too. false: it is not a probe. */
bool meta_standby_probes_on_datagram(struct dfs_meta *meta, struct meta_standby_probes *probes,
                                     const struct dfs_event *event);

/* Only its UDP port fails. */
bool meta_standby_misses_datagrams(const struct dfs_meta *meta, const struct meta_server *server);

/* Either port fails. */
bool meta_standby_is_unreachable(const struct dfs_meta *meta, const struct meta_server *server);

#endif
