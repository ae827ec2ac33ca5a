/*
 * data_reach.h - whether this host can connect to the data servers.
 *
 * The leader knows only the paths between servers. A firewall may close the data servers to clients alone.
 */
#ifndef DFS_APPS_CLI_ADMIN_DATA_REACH_H
#define DFS_APPS_CLI_ADMIN_DATA_REACH_H

#include "apps/cli/cli.h"

/* Connects to the data servers that the leader reports as working, until the monotonic `deadline` at the latest. Adds
 * failures to the JSON of dfs status: as the check DATA_UNREACHABLE, or as a note if that is acknowledged. */
void cli_data_reach_report(struct cli_session *session, dfs_time_ns deadline, bool is_acknowledged, json_t *health);

#endif
