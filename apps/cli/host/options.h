/* options.h - the options that several commands for hosts have. */
#ifndef DFS_APPS_CLI_HOST_OPTIONS_H
#define DFS_APPS_CLI_HOST_OPTIONS_H

#include "apps/cli/cli.h"
#include "apps/common/address.h"
#include "apps/common/setup/service.h"

#define HOST_CONFIG_DIR(owner, field) \
    CLI_TEXT(owner, field, "config-dir", 0, "DIR", "this host's configuration directory; default: " SERVICE_CONFIG_DIR)

/* Those of dfs cluster. */
#define CLUSTER_TOKEN_LIFE "24h"
#define CLUSTER_ADDRESS(owner, field) \
    CLI_TEXT(owner, field, "address", 0, "HOST[:PORT]", \
             "the name at which others reach this host; default: its host name.\n" \
             "The auth server listens on PORT (default: " DFS_PORT_AUTH "), the metadata server on PORT+1.\n" \
             "With several control hosts, etcd and dfs-control use PORT-3 to PORT-1")
#define CLUSTER_CONFIG_DIR(owner, field) \
    CLI_TEXT(owner, field, "config-dir", 0, "DIR", \
             "directory for configuration files, keys and certificates; default: " SERVICE_CONFIG_DIR)
#define CLUSTER_DATA_DIR(owner, field) \
    CLI_TEXT(owner, field, "data-dir", 0, "DIR", "directory for the servers' data; default: " SERVICE_DATA_DIR)
#define CLUSTER_EXPIRES(owner, field) \
    CLI_TEXT(owner, field, "expires", 0, "TIME", \
             "lifetime of the join token; default: " CLUSTER_TOKEN_LIFE ", or 1h with --disk or --start")

/* Reads CLUSTER_ADDRESS, which may be nullptr, as HOST:PORT of the auth server. */
enum dfs_status cluster_take_address(const struct cli *cli, const char *typed,
                                     char ret_address[DFS_ADDRESS_TEXT_BYTES]);

#endif
