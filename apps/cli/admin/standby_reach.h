/*
 * standby_reach.h - whether this host could follow a failover.
 *
 * The leader knows only the paths between servers. A firewall may close the standbys to clients alone.
 */
#ifndef DFS_APPS_CLI_ADMIN_STANDBY_REACH_H
#define DFS_APPS_CLI_ADMIN_STANDBY_REACH_H

#include "apps/cli/cli.h"

struct cli_standby_reach {
    struct dfs_addr addrs[1 + 2 * DFS_METADATA_MAX]; /* the leader's first */
    unsigned count;
};

/* Takes the addresses of the metadata and auth servers that the leader reports as reachable. */
void cli_standby_reach_init(struct cli_standby_reach *reach, const struct dfs_m_health_done *health);

/* Connects to each, which blocks for up to two seconds. false: ret_words names those that failed.
 * true: none failed, or this host does not use the advertised addresses; ret_words is unchanged. */
bool cli_standby_reach_test(const struct cli_standby_reach *reach, char ret_words[DFS_WORDS_BYTES_MAX]);

/* Runs the test, and adds a failure to the JSON of dfs status. */
void cli_standby_reach_report(const struct cli_standby_reach *reach, json_t *health);

#endif
