/*
 * cluster_metadata.h - dfs cluster metadata: the files that one more metadata server needs.
 */
#ifndef DFS_APPS_CLI_CLUSTER_METADATA_H
#define DFS_APPS_CLI_CLUSTER_METADATA_H

#include "apps/cli/cli.h"

/* Writes them for the host `address` ("HOST" or "HOST:PORT") into the new directory `out`. `config_dir` has the configurations of auth and of a metadata server
 * whose journal is in etcd. */
enum dfs_status cluster_metadata(const struct cli *cli, const char *config_dir, const char *address, const char *out);

#endif
