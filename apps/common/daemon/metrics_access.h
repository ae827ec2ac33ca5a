/*
 * metrics_access.h - a daemon's part in the cluster setting metrics_access.
 *
 * While the setting is "network", a daemon whose "http" address is on loopback shares its metrics on the same port at
 * the IP of its "listen" address. Any other "http" address is the operator's choice, and stays as it is.
 */
#ifndef DFS_APPS_COMMON_METRICS_ACCESS_H
#define DFS_APPS_COMMON_METRICS_ACCESS_H

#include "apps/common/address.h"
#include "apps/common/daemon/config.h"
#include "apps/common/daemon/http.h"

#include <time.h>

/* What a daemon with this "http" address reports to the cluster (core/meta/targets.h). */
struct dfs_addr dfs_metrics_address(const struct dfs_addr *http);

struct dfs_metrics_sharing;

/* The caller keeps `server`, which listens at `http`. NULL: the setting makes no difference to this daemon, or the
 * system refuses a thread, which is logged. */
struct dfs_metrics_sharing *dfs_metrics_sharing_new(struct dfs_http *server, const struct dfs_addr *http,
                                                    const struct dfs_addr *listen);
/* Never blocks. Call it regularly: each call retries a port that could not be opened. */
void dfs_metrics_sharing_set(struct dfs_metrics_sharing *sharing, bool is_wanted);
void dfs_metrics_sharing_free(struct dfs_metrics_sharing *sharing); /* NULL is fine; before dfs_http_close */

/* The auth server whose auth.json is beside a metadata server's configuration. Begins as zeros. */
struct dfs_auth_beside {
    struct dfs_addr http; /* to report; port 0: there is no such server */
    struct timespec modified;
    char http_text[DFS_ADDRESS_TEXT_BYTES];
    char listen_text[DFS_ADDRESS_TEXT_BYTES];
};

/* Reads the file if it has changed. Returns whether beside->http was assigned. */
bool dfs_auth_beside_update(struct dfs_auth_beside *beside, const char *meta_config_file);

#endif
