/*
 * cluster_auth.h - dfs cluster auth: the files that one more auth server needs, which follows the first one.
 */
#ifndef DFS_APPS_CLI_CLUSTER_AUTH_H
#define DFS_APPS_CLI_CLUSTER_AUTH_H

#include "apps/cli/cli.h"

/* Writes them for the host `typed` ("HOST" or "HOST:PORT") into the new directory `out`. `config_dir` has the configuration of the first auth server, and `first`
 * is how others reach that: "HOST:PORT". */
enum dfs_status cluster_auth(const struct cli *cli, const char *config_dir, const char *typed, const char *first,
                             const char *out);

#endif
