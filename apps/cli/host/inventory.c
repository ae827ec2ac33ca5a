#include "apps/cli/host/inventory.h"

#include "apps/cli/admin/host_session.h"
#include "apps/cli/admin/servers.h"
#include "apps/common/control/call.h"
#include "apps/common/own_address.h"
#include "apps/common/setup/service.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static bool is_on_control_host(const char *directory)
{
    return access(control_path(directory, "meta.json").text, R_OK) == 0;
}

enum dfs_status host_connect(struct cli *cli, const char *config_dir)
{
    const bool has_profile = cli->profile != nullptr || getenv("DFS_PROFILE") != nullptr;

    if (config_dir != nullptr || (!has_profile && is_on_control_host(SERVICE_CONFIG_DIR)))
        return cli_host_session_administer(cli_given_or(config_dir, SERVICE_CONFIG_DIR), 0, "HOST", &cli->session);
    return cli_connect(cli, "HOST");
}

enum dfs_status host_servers_read(struct cli_session *session, const char *what, struct control_servers *servers)
{
    CLI_SCOPED(cli_servers) listed = {};
    const enum dfs_status status = cli_servers_fetch(session, what, &listed);

    for (size_t i = 0; i < listed.count; i++)
        CONTROL_ADD(*servers, control_server_of(listed.at[i].record, listed.at[i].flags));
    return status;
}

/* The result is valid until the next host is added. */
static struct host *add_host(struct host_inventory *hosts, const char *name, const char *address)
{
    CONTROL_ADD(*hosts, (struct host){});
    struct host *host = &hosts->at[hosts->count - 1];

    (void)snprintf(host->name, sizeof host->name, "%s", name);
    (void)snprintf(host->address, sizeof host->address, "%s", address);
    return host;
}

/* Looks for a name, or with nullptr for an address. */
static struct host *find(const struct host_inventory *hosts, const char *name, const char *address)
{
    for (size_t i = 0; i < hosts->count; i++)
        if (name != nullptr ? strcmp(hosts->at[i].name, name) == 0 : strcmp(hosts->at[i].address, address) == 0)
            return &hosts->at[i];
    return nullptr;
}

static int by_host(const void *left, const void *right)
{
    const struct control_server *a = left;
    const struct control_server *b = right;
    int order = memcmp(a->addr.ip, b->addr.ip, sizeof a->addr.ip);

    if (order == 0)
        order = (int)strlen(b->name) - (int)strlen(a->name);
    if (order == 0)
        order = dfs_id_compare(&b->node, &a->node);
    return order;
}

/* A host has the shortest name of its data servers. */
static void add_servers(struct host_inventory *hosts, struct control_servers *servers)
{
    struct host *host = nullptr;
    char ip[DFS_ADDRESS_TEXT_BYTES];

    if (servers->count > 0)
        qsort(servers->at, servers->count, sizeof *servers->at, by_host);
    for (size_t i = 0; i < servers->count; i++) {
        (void)dfs_address_print_ip(&servers->at[i].addr, ip);
        if (host == nullptr || strcmp(host->address, ip) != 0)
            host = add_host(hosts, "", ip);
        (void)snprintf(host->name, sizeof host->name, "%s", servers->at[i].name);
        CONTROL_ADD(host->servers, servers->at[i]);
    }
}

static bool has_active_server(const struct host *host)
{
    for (size_t i = 0; host != nullptr && i < host->servers.count; i++)
        if (host->servers.at[i].state == DFS_NODE_ACTIVE)
            return true;
    return false;
}

/* The leader hears only from metadata servers, and from those only once there is failover. It takes some seconds to
 * miss one, so a host without another sign of activity is probed. */
static enum host_control state_of(const struct control_hosts *list, const struct control_host *host,
                                  const struct host *listed)
{
    if (control_is(host, CONTROL_HOST_LEAVING))
        return HOST_LEAVING;
    if (control_is(host, DFS_HOST_JOINING))
        return HOST_NOT_STARTED;
    if (!host->has_metadata && (!list->is_shared || control_is(host, DFS_HOST_WITNESS)))
        return HOST_JOINED;
    const bool is_active = dfs_id_equal(&host->meta_node, &list->leader) || has_active_server(listed);

    if (host->has_metadata && (is_active || control_port_accepts(&host->meta)))
        return HOST_UP;
    return HOST_DOWN;
}

static struct host *add_control(struct host_inventory *hosts, const char *name, const char *ip, enum host_control state)
{
    struct host *host = find(hosts, name, nullptr);

    if (host == nullptr || host->control != HOST_NOT_CONTROL)
        host = find(hosts, nullptr, ip);
    if (host == nullptr || host->control != HOST_NOT_CONTROL)
        host = add_host(hosts, name, ip);
    (void)snprintf(host->name, sizeof host->name, "%s", name);
    host->control = state;
    return host;
}

/* A cluster's first host enters the list only when a second one joins. */
static void add_first_host(struct host_inventory *hosts, const char *directory)
{
    struct control_local local;
    struct dfs_why why;

    if (is_on_control_host(directory) && control_local_read(directory, &local, &why) == DFS_OK)
        (void)add_control(hosts, local.name, "", HOST_UP);
}

/* A gateway is called gateway@HOST:PORT. */
static void add_gateway(struct host_inventory *hosts, const struct dfs_w_service_entry *service)
{
    const char *at = strchr(service->report.name.at, '@');
    char name[DFS_SERVICE_NAME_BYTES_MAX + 1];

    if (at == nullptr || dfs_service_kind_of(service->report.name) != DFS_SERVICE_GATEWAY)
        return;
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(at + 1, ":"), at + 1);
    struct host *host = find(hosts, name, nullptr);

    if (host == nullptr)
        host = add_host(hosts, name, "");
    cli_services_add(&host->gateways, service, 1);
}

static int by_name(const void *a, const void *b)
{
    return strverscmp(((const struct host *)a)->name, ((const struct host *)b)->name);
}

enum dfs_status host_inventory_read(struct cli_session *session, const char *config_dir, struct host_inventory *hosts)
{
    DFS_OWNED struct dfs_m_hosts_done *listed = nullptr;
    CLI_SCOPED(control_servers) servers = {};
    CLI_SCOPED(cli_services) services = {};
    struct control_hosts list;
    char ip[DFS_ADDRESS_TEXT_BYTES];
    enum dfs_status status = cli_call_hosts(session, "HOST", &(struct dfs_m_hosts){}, &listed);

    if (status == DFS_OK)
        status = host_servers_read(session, "HOST", &servers);
    if (status == DFS_OK)
        status = cli_services_fetch(session, &services);
    if (status != DFS_OK)
        return status;
    add_servers(hosts, &servers);
    control_hosts_from_wire(listed, &list);
    for (const struct control_host *host = list.at; host < list.at + list.count; host++) {
        const enum host_control state = state_of(&list, host, find(hosts, host->name, nullptr));

        add_control(hosts, host->name, dfs_address_print_ip(&host->etcd, ip), state)->is_witness =
            control_is(host, DFS_HOST_WITNESS);
    }
    if (list.count == 0 && session->profile.file == nullptr)
        add_first_host(hosts, cli_given_or(config_dir, SERVICE_CONFIG_DIR));
    for (size_t i = 0; i < services.count; i++)
        add_gateway(hosts, services.at[i]);
    if (hosts->count > 0)
        qsort(hosts->at, hosts->count, sizeof *hosts->at, by_name);
    return DFS_OK;
}

void host_inventory_close(struct host_inventory *hosts)
{
    for (size_t i = 0; i < hosts->count; i++) {
        control_servers_close(&hosts->at[i].servers);
        cli_services_close(&hosts->at[i].gateways);
    }
    dfs_free(hosts->at);
}

bool host_is_called(const struct host *host, const char *typed)
{
    return typed[0] != '\0' && (strcmp(host->name, typed) == 0 || strcmp(host->address, typed) == 0);
}

enum dfs_status host_inventory_find(const struct host_inventory *hosts, const char *typed, const struct host **ret_host)
{
    unsigned count = 0;

    for (size_t i = 0; i < hosts->count; i++) {
        if (host_is_called(&hosts->at[i], typed)) {
            *ret_host = &hosts->at[i];
            count++;
        }
    }
    if (count == 1)
        return DFS_OK;
    struct dfs_why why;

    if (count == 0) {
        dfs_why_set(&why, "no host has the name or address \"%s\"; see dfs host list", dfs_quote_text(typed).text);
        return cli_fail("HOST", DFS_NOT_FOUND, why.text);
    }
    dfs_why_set(&why, "\"%s\" stands for %u hosts; use a name or address from dfs host list that only one has",
                dfs_quote_text(typed).text, count);
    return cli_fail("HOST", DFS_BAD_USAGE, why.text);
}
