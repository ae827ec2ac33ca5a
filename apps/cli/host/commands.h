/* commands.h - dfs join, and the subcommands of dfs host. Each returns the exit code. */
#ifndef DFS_APPS_CLI_HOST_COMMANDS_H
#define DFS_APPS_CLI_HOST_COMMANDS_H

#include "apps/common/setup/service.h"

#define HOST_OPTION_CONFIG_DIR \
    {"config-dir", 0, "DIR", "this host's configuration directory; default: " SERVICE_CONFIG_DIR}

enum dfs_status cli_join(int argc, char **argv);
enum dfs_status cli_host_list(int argc, char **argv);
enum dfs_status cli_host_token(int argc, char **argv);
enum dfs_status cli_host_remove(int argc, char **argv);
enum dfs_status cli_host_reconnect(int argc, char **argv);

#endif
