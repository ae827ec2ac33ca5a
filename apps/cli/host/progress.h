/* progress.h - the last step of dfs cluster init and dfs join: start this host, and wait until it works. */
#ifndef DFS_APPS_CLI_HOST_PROGRESS_H
#define DFS_APPS_CLI_HOST_PROGRESS_H

#include "apps/cli/host/units.h"

struct host_progress {
    bool is_working;   /* the cluster lists all roles as working */
    json_t *to_start;  /* otherwise, the commands that start them; the caller releases it */
    int control_hosts; /* that have started; 0: not known */
};

/* With `starts`, starts the servers if systemd can. If all of them run, waits until the agent at `agent` reports them
 * as working. Otherwise it reports why they are not. */
enum dfs_status host_progress_await(const struct host_roles *roles, bool starts, const struct dfs_addr *agent,
                                    struct host_progress *ret_progress);

/* Prints what to start, if anything. `again` is how to check the result afterward. */
void host_progress_print(const struct host_progress *progress, const char *again);

#endif
