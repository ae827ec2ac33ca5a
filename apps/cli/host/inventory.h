/*
 * inventory.h - the hosts of a cluster, put together from its control hosts, data servers and gateways.
 *
 * Servers are on one host if they have the same IP address. A control host or a gateway also belongs to the host whose
 * data server has its name.
 */
#ifndef DFS_APPS_CLI_HOST_INVENTORY_H
#define DFS_APPS_CLI_HOST_INVENTORY_H

#include "apps/cli/cli.h"

/* Root on a control host needs no login, also in another directory than the default. `config_dir` may be NULL. */
enum dfs_status host_session_open(const struct cli *cli, const char *config_dir, struct cli_session *session);

/*
 * *ret_hosts gets an array of objects, in the order of their names.
 *
 *     name, address   the address is "" for a host that has only gateways
 *     control         null, or {"name", "witness", "state"}
 *     servers         as dfs node list --json prints them, the longest name first
 *     gateways        as dfs status --json prints them
 */
enum dfs_status host_inventory_read(struct cli_session *session, const char *config_dir, json_t **ret_hosts);

/* Finds a host by its name or IP address. Reports that there is none, or several. */
enum dfs_status host_inventory_find(json_t *hosts, const char *typed, json_t **ret_host);

/* Whether a data server of `servers` is stopped or dead. */
bool host_server_is_stopped(json_t *server);

#endif
