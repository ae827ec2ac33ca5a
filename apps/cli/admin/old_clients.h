/* old_clients.h - the clients that lack a feature, as dfs features lists them (cmd_features.c). */
#ifndef DFS_APPS_CLI_OLD_CLIENTS_H
#define DFS_APPS_CLI_OLD_CLIENTS_H

#include "apps/cli/cli.h"

/* Returns a new reference. */
json_t *cli_old_client_json(const struct dfs_w_old_client *client);

#endif
