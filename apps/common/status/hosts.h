/* hosts.h - what the status says about whole hosts, for dfs status and the page. Functions return new references. */
#ifndef DFS_APPS_COMMON_STATUS_HOSTS_H
#define DFS_APPS_COMMON_STATUS_HOSTS_H

#include "core/wire/message.h"

#include <jansson.h>

/* DFS_STOPS_... as an array of "reads", "writes", "metadata" and "logins". */
json_t *dfs_stops_json(unsigned stops);

/* The members "hosts", "hosts_stoppable", "hosts_down" and "next", among others; empty if the reply lists no host. */
json_t *dfs_hosts_json(const struct dfs_m_health_done *done);

/* The failed checks of a status for display: those that only repeat that hosts are down become one, HOST_DOWN. */
json_t *dfs_problems_json(json_t *health);

#endif
