/*
 * standby_probes.h - the leader checks that it can connect to each standby.
 *
 * Standbys report through the shared journal, so nothing else uses their ports until one of them must take over.
 * A probe is only a connection that is closed at once, so it works with every release.
 */
#ifndef DFS_CORE_META_PERSIST_STANDBY_PROBES_H
#define DFS_CORE_META_PERSIST_STANDBY_PROBES_H

#include "core/meta/server/server.h"

struct meta_server;

/* All zeros is the initial state. */
struct meta_standby_probes {
    struct meta_standby_probe {
        struct dfs_id id;
        uint64_t boot;     /* of the standby's process */
        dfs_conn conn;     /* 0: no probe is under way */
        uint32_t failures; /* in a row */
    } at[DFS_METADATA_MAX];
    uint32_t count;
    dfs_time_ns due; /* fair time; 0: no round is planned */
};

/* Call this while the server leads. Returns when it wants to be called again. */
dfs_time_ns meta_standby_probes_step(struct dfs_meta *meta, struct meta_standby_probes *probes);

/* Takes EV_OPEN and EV_CLOSED. false: the connection is not a probe. */
bool meta_standby_probes_on_event(struct dfs_meta *meta, struct meta_standby_probes *probes,
                                  const struct dfs_event *event);

bool meta_standby_is_unreachable(const struct meta_standby_probes *probes, const struct meta_server *server);

#endif
