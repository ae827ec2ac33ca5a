/*
 * standby_probes.h - the leader checks that it can reach both ports of each standby.
 *
 * Standbys report through the shared journal, so nothing else uses their ports until one of them must take over.
 * A probe is a connection that is closed at once, which works with every release. Since 0.4, a standby must also return
 * a datagram: it would evict all data servers if it led without receiving their heartbeats. Data servers connect to it
 * too, a few in each round, because a firewall may admit only the control hosts.
 */
#ifndef DFS_CORE_META_FAILOVER_STANDBY_PROBES_H
#define DFS_CORE_META_FAILOVER_STANDBY_PROBES_H

#include "core/meta/server/server.h"

struct meta_node;
struct meta_server;

/* All zeros is the initial state. */
struct meta_standby_probes {
    struct meta_standby_probe {
        struct dfs_id id;
        uint64_t boot;     /* of the standby's process */
        dfs_conn conn;     /* 0: no probe is under way */
        uint32_t failures; /* rounds in a row */
        struct dfs_addr addr;
        uint64_t nonce;      /* of the datagram that it has yet to return; 0: none */
        uint32_t silences;   /* rounds in a row in which it returned none */
        uint16_t stranded;   /* index of a data server that cannot connect to it */
        uint32_t strandings; /* how often in a row; 0: there is no such server */
    } at[DFS_METADATA_MAX];
    uint32_t count;
    dfs_time_ns due;       /* fair time; 0: no round is planned */
    uint32_t next_prober;  /* index of a data server */
    dfs_time_ns repeat_at; /* fair time, for the datagrams */
    bool receives;         /* a datagram has arrived in this round, so this server's own port is open */
};

/* Call this while the server leads. Returns when it wants to be called again. */
dfs_time_ns meta_standby_probes_step(struct dfs_meta *meta, struct meta_standby_probes *probes);

/* Takes EV_OPEN and EV_CLOSED. false: the connection is not a probe. */
bool meta_standby_probes_on_event(struct dfs_meta *meta, struct meta_standby_probes *probes,
                                  const struct dfs_event *event);

/* Takes every EV_DATAGRAM, on a standby too. false: it is not a probe. */
bool meta_standby_probes_on_datagram(struct dfs_meta *meta, struct meta_standby_probes *probes,
                                     const struct dfs_event *event);

/* Takes a PROBED whose node is no data server. */
void meta_standby_probes_on_probed(struct meta_standby_probes *probes, const struct meta_node *from,
                                   const struct dfs_m_probed *result);

/* A data server that would find no leader if this standby took over, or NULL. */
const struct meta_node *meta_standby_strands(const struct dfs_meta *meta, const struct meta_server *server);

/* Only its UDP port fails. */
bool meta_standby_misses_datagrams(const struct meta_standby_probes *probes, const struct meta_server *server);

/* Either port fails. */
bool meta_standby_is_unreachable(const struct meta_standby_probes *probes, const struct meta_server *server);

#endif
