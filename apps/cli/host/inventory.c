#include "apps/cli/host/inventory.h"

#include "apps/cli/admin/host_session.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/admin/services.h"
#include "apps/common/control/call.h"
#include "apps/common/own_address.h"
#include "apps/common/setup/service.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define GATEWAY_PREFIX "gateway@"

static bool is_on_control_host(const char *config_dir)
{
    return access(control_path(config_dir != NULL ? config_dir : SERVICE_CONFIG_DIR, "meta.json").text, R_OK) == 0;
}

enum dfs_status host_session_open(const struct cli *cli, const char *config_dir, struct cli_session *session)
{
    if (config_dir != NULL || (cli->profile == NULL && getenv("DFS_PROFILE") == NULL && is_on_control_host(NULL)))
        return cli_host_session_administer(config_dir != NULL ? config_dir : SERVICE_CONFIG_DIR, 0, "HOST", session);
    return cli_session_open(session, cli, true, "HOST");
}

bool host_server_is_stopped(json_t *server)
{
    const char *state = cli_text_of(server, "state");

    return strcmp(state, "EVICTED") == 0 || strcmp(state, "MAINTENANCE") == 0;
}

/* Returns a borrowed reference. */
static json_t *add_host(json_t *hosts, const char *name, const char *address)
{
    json_t *host =
        json_pack("{s:s, s:s, s:n, s:[], s:[]}", "name", name, "address", address, "control", "servers", "gateways");

    (void)json_array_append_new(hosts, host);
    return host;
}

static json_t *find_by(json_t *hosts, const char *key, const char *text)
{
    for (size_t i = 0; i < json_array_size(hosts); i++)
        if (strcmp(cli_text_of(json_array_get(hosts, i), key), text) == 0)
            return json_array_get(hosts, i);
    return NULL;
}

/* The host has the shortest name of its data servers. */
static void add_servers(json_t *hosts, json_t *servers)
{
    json_t *by_address = json_object();
    json_t *server;
    size_t index;

    json_array_foreach(servers, index, server)
    {
        const char *address = cli_text_of(server, "address");
        const char *name = cli_text_of(server, "name");
        const char *colon = strrchr(address, ':');
        char ip[DFS_ADDRESS_TEXT_BYTES];
        size_t at = 0;

        (void)snprintf(ip, sizeof ip, "%.*s", colon != NULL ? (int)(colon - address) : 0, address);
        if (json_object_get(by_address, ip) == NULL)
            (void)json_object_set(by_address, ip, add_host(hosts, name, ip));
        json_t *host = json_object_get(by_address, ip);
        json_t *own = json_object_get(host, "servers");

        while (at < json_array_size(own) && strlen(cli_text_of(json_array_get(own, at), "name")) > strlen(name))
            at++;
        if (at == json_array_size(own))
            (void)json_object_set_new(host, "name", json_string(name));
        (void)json_array_insert(own, at, server);
    }
    json_decref(by_address);
}

static bool has_running_server(json_t *host)
{
    json_t *servers = json_object_get(host, "servers");

    for (size_t i = 0; i < json_array_size(servers); i++)
        if (strcmp(cli_text_of(json_array_get(servers, i), "state"), "ACTIVE") == 0)
            return true;
    return false;
}

/* The leader hears only from metadata servers, and from those only once there is failover. It takes some seconds to
 * miss one, so a host without another sign of activity is probed. */
static const char *state_of(const struct control_hosts *list, const struct control_host *host, json_t *listed)
{
    if (control_is(host, CONTROL_HOST_LEAVING))
        return "leaving";
    if (control_is(host, DFS_HOST_JOINING))
        return "not started";
    if (host->has_metadata)
        return dfs_id_equal(&host->meta_node, &list->leader) || has_running_server(listed) ||
                       control_port_accepts(&host->meta)
                   ? "up"
                   : "down";
    return list->is_shared && !control_is(host, DFS_HOST_WITNESS) ? "down" : "joined";
}

static void add_control(json_t *hosts, const char *name, const char *ip, bool is_witness, const char *state)
{
    json_t *host = find_by(hosts, "name", name);

    if (host == NULL || !json_is_null(json_object_get(host, "control")))
        host = find_by(hosts, "address", ip);
    if (host == NULL || !json_is_null(json_object_get(host, "control")))
        host = add_host(hosts, name, ip);
    (void)json_object_update_new(host, json_pack("{s:s, s:{s:s, s:b, s:s}}", "name", name, "control", "name", name,
                                                 "witness", is_witness, "state", state));
}

/* A cluster's first host enters the list only when a second one joins. */
static void add_first_host(json_t *hosts, const char *config_dir)
{
    struct control_local *local = dfs_alloc_zero(sizeof *local);
    struct dfs_why why;

    if (is_on_control_host(config_dir) &&
        control_local_read(config_dir != NULL ? config_dir : SERVICE_CONFIG_DIR, local, &why) == DFS_OK)
        add_control(hosts, local->name, "", false, "up");
    dfs_free(local);
}

static void add_gateways(json_t *hosts, json_t *services)
{
    json_t *service;
    size_t index;

    json_array_foreach(services, index, service)
    {
        const char *name = cli_text_of(service, "name");
        char host_name[DFS_SERVICE_NAME_BYTES_MAX + 1];

        if (strncmp(name, GATEWAY_PREFIX, strlen(GATEWAY_PREFIX)) != 0)
            continue;
        name += strlen(GATEWAY_PREFIX);
        (void)snprintf(host_name, sizeof host_name, "%.*s", (int)strcspn(name, ":"), name);
        json_t *host = find_by(hosts, "name", host_name);

        (void)json_array_append(json_object_get(host != NULL ? host : add_host(hosts, host_name, ""), "gateways"),
                                service);
    }
}

static int by_name(const void *a, const void *b)
{
    return strverscmp(cli_text_of(*(json_t *const *)a, "name"), cli_text_of(*(json_t *const *)b, "name"));
}

static json_t *sorted(json_t *take_hosts)
{
    const size_t count = json_array_size(take_hosts);
    json_t **all = dfs_alloc_zero_array(count + 1, sizeof(json_t *));
    json_t *hosts = json_array();

    for (size_t i = 0; i < count; i++)
        all[i] = json_array_get(take_hosts, i);
    qsort(all, count, sizeof(json_t *), by_name);
    for (size_t i = 0; i < count; i++)
        (void)json_array_append(hosts, all[i]);
    dfs_free(all);
    json_decref(take_hosts);
    return hosts;
}

static void take_list(void *ctx, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK && result->number == DFS_MSG_HOSTS_DONE)
        control_hosts_from_wire(result->message, ctx);
}

enum dfs_status host_inventory_read(struct cli_session *session, const char *config_dir, json_t **ret_hosts)
{
    static const struct dfs_m_hosts message;
    struct control_hosts list = {0};
    json_t *services = json_pack("{s:i}", "services_total", 1);
    CLI_SCOPED(cli_servers) listed = {};
    json_t *hosts = json_array();
    enum dfs_status rc = cli_session_do(session, "HOST", DFS_CLIENT_HOSTS, &message, take_list, &list);

    if (rc == DFS_OK)
        rc = cli_servers_fetch(session, "HOST", &listed);
    if (rc == DFS_OK)
        rc = cli_services_read(session, services);
    json_t *servers = cli_servers_json(&listed);

    add_servers(hosts, servers);
    for (const struct control_host *host = list.at; host < list.at + list.count; host++) {
        char ip[DFS_ADDRESS_TEXT_BYTES];

        add_control(hosts, host->name, dfs_address_print_ip(&host->etcd, ip), control_is(host, DFS_HOST_WITNESS),
                    state_of(&list, host, find_by(hosts, "name", host->name)));
    }
    if (list.count == 0 && session->profile.file == NULL)
        add_first_host(hosts, config_dir);
    add_gateways(hosts, json_object_get(services, "services"));
    json_decref(servers);
    json_decref(services);
    *ret_hosts = sorted(hosts);
    return rc;
}

enum dfs_status host_inventory_find(json_t *hosts, const char *typed, json_t **ret_host)
{
    struct dfs_why why;
    unsigned count = 0;
    json_t *host;
    size_t index;

    json_array_foreach(hosts, index, host)
    {
        if (typed[0] != '\0' &&
            (strcmp(cli_text_of(host, "name"), typed) == 0 || strcmp(cli_text_of(host, "address"), typed) == 0)) {
            *ret_host = host;
            count++;
        }
    }
    if (count == 1)
        return DFS_OK;
    if (count == 0)
        dfs_why_set(&why, "no host has the name or address \"%s\"; see dfs host list", dfs_quote_text(typed).text);
    else
        dfs_why_set(&why, "\"%s\" stands for %u hosts; use a name or address from dfs host list that only one has",
                    dfs_quote_text(typed).text, count);
    return cli_fail("HOST", count == 0 ? DFS_NOT_FOUND : DFS_BAD_USAGE, why.text);
}
