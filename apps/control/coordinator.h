/* coordinator.h - carries out the plan. */
#ifndef DFS_APPS_CONTROL_COORDINATOR_H
#define DFS_APPS_CONTROL_COORDINATOR_H

#include "apps/common/control/local.h"

/* Since when each host's member is down. All zeros is the initial state. */
struct coordinator {
    struct {
        uint64_t member; /* 0: it is not down */
        dfs_time_ns since;
    } down[DFS_METADATA_MAX];
};

/* On the metadata leader's host: takes at most one step. *ret_has_acted: the next one may follow at once. */
enum dfs_status coordinator_step(struct coordinator *coordinator, const struct control_local *local,
                                 const struct control_hosts *hosts, bool *ret_has_acted, struct dfs_why *ret_why);

/* On every host with a member: if etcd is full, takes the next step out of that, provided it is this host's. */
enum dfs_status coordinator_free_space(const struct control_local *local, const struct control_hosts *hosts, int own,
                                       struct dfs_why *ret_why);

#endif
