/*
 * monitor.h - the responses of a daemon's HTTP port: health and metrics.
 */
#ifndef DFS_APPS_COMMON_MONITOR_H
#define DFS_APPS_COMMON_MONITOR_H

#include "apps/common/auth/renewal.h"
#include "apps/common/daemon/ask.h"
#include "apps/common/daemon/daemon.h"

/* The state of the daemon at the time of a request. */
struct dfs_monitored {
    const struct dfs_daemon_role *role;
    const struct dfs_daemon_config *config;
    struct dfs_real *real;
    void *machine;               /* NULL before the start and after the end */
    struct dfs_renewal *renewal; /* or NULL */
    bool stopping;
};

/* `line` is as http.h describes it. */
void dfs_monitor_answer(const struct dfs_monitored *daemon, struct dfs_ask *ask, const char *line);

#endif
