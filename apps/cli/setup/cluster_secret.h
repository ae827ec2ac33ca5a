/* cluster_secret.h - `dfs cluster secret`: begins a new data secret, from which the keys of files that are sealed later are derived. */
#ifndef DFS_APPS_CLI_CLUSTER_SECRET_H
#define DFS_APPS_CLI_CLUSTER_SECRET_H

#include "apps/cli/cli.h"

/* Adds it to the file that meta.json in config_dir names. With `lost`, the value of --lost, it declares that secret
 * lost instead. */
enum dfs_status cluster_secret(const struct cli *cli, const char *config_dir, const char *lost);

#endif
