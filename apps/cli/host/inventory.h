/*
 * inventory.h - the hosts of a cluster, put together from its control hosts, data servers and gateways.
 *
 * Servers are on one host if they have the same IP address. A control host or a gateway also belongs to the host whose
 * data server has its name.
 */
#ifndef DFS_APPS_CLI_HOST_INVENTORY_H
#define DFS_APPS_CLI_HOST_INVENTORY_H

#include "apps/cli/admin/services.h"
#include "apps/common/control/servers.h"

/* JOINED: the leader cannot tell whether it runs. */
enum host_control : uint8_t { HOST_NOT_CONTROL, HOST_NOT_STARTED, HOST_JOINED, HOST_UP, HOST_DOWN, HOST_LEAVING };

struct host {
    char name[DFS_SERVICE_NAME_BYTES_MAX + 1];
    char address[DFS_ADDRESS_TEXT_BYTES]; /* without a port; "": not known */
    enum host_control control;
    bool is_witness;
    struct control_servers servers; /* the longest name first */
    struct cli_services gateways;
};

/* In the order of their names. It starts zeroed. */
struct host_inventory {
    struct host *at;
    size_t count;
};

/* Opens cli->session. Root on a control host needs no login, also in another directory than the default.
 * `config_dir` may be nullptr. */
enum dfs_status host_connect(struct cli *cli, const char *config_dir);

/* These fill an empty list, which the caller closes in any case. They print their failures. */
enum dfs_status host_servers_read(struct cli_session *session, const char *what, struct control_servers *servers);
enum dfs_status host_inventory_read(struct cli_session *session, const char *config_dir, struct host_inventory *hosts);
void host_inventory_close(struct host_inventory *hosts);

/* Whether `typed` is the host's name or IP address. */
bool host_is_called(const struct host *host, const char *typed);
/* The result points into `hosts`. Prints a failure if no host, or more than one, has this name or address. */
enum dfs_status host_inventory_find(const struct host_inventory *hosts, const char *typed,
                                    const struct host **ret_host);

#endif
