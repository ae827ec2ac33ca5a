/* dfs host list: one line for each host, with its roles. */
#include "apps/cli/host/inventory.h"
#include "apps/cli/host/options.h"
#include "core/base/minmax.h"

#include <stdio.h>

#define ROLES_MAX 3

struct row {
    const char *roles[ROLES_MAX + 1]; /* ends with nullptr */
    size_t disks_up;
    size_t disks_running; /* also those that do not work */
    const char *state;
};

static const char *state_of(const struct host *host, const struct row *row)
{
    size_t up = row->disks_up + (host->control == HOST_UP);
    const size_t all =
        host->servers.count + host->gateways.count + (host->control == HOST_UP || host->control == HOST_DOWN);

    for (size_t i = 0; i < host->gateways.count; i++)
        up += host->gateways.at[i]->report.state == DFS_SERVICE_OK;
    if (host->control == HOST_LEAVING)
        return "leaving";
    if (host->control == HOST_NOT_STARTED)
        return "not started";
    if (all == 0)
        return "joined";
    if (up == all)
        return "up";
    if (up + row->disks_running == 0)
        return "down";
    return "degraded";
}

static struct row row_of(const struct host *host)
{
    struct row row = {};
    const char **role = row.roles;

    for (size_t i = 0; i < host->servers.count; i++) {
        const struct control_server *server = &host->servers.at[i];
        const bool runs = !server->is_stopped && server->state != DFS_NODE_SUSPECT;

        row.disks_running += runs;
        row.disks_up += runs && !server->has_failed_disk;
    }
    if (host->is_witness)
        *role++ = "witness";
    else if (host->control != HOST_NOT_CONTROL)
        *role++ = "control";
    if (host->servers.count > 0)
        *role++ = "data";
    if (host->gateways.count > 0)
        *role = "gateway";
    row.state = state_of(host, &row);
    return row;
}

static void print_json(const struct host_inventory *hosts)
{
    json_t *rows = json_array();

    for (size_t i = 0; i < hosts->count; i++) {
        const struct host *host = &hosts->at[i];
        const struct row row = row_of(host);

        (void)json_array_append_new(rows, json_pack("{s:o, s:s, s:[s*, s*, s*], s:o, s:o, s:s}", "name",
                                                    cli_json_name(host->name), "address", host->address, "roles",
                                                    row.roles[0], row.roles[1], row.roles[2], "disks",
                                                    cli_json_number(host->servers.count), "disks_up",
                                                    cli_json_number(row.disks_up), "state", row.state));
    }
    cli_print_json(rows);
}

static void print_table(const struct host_inventory *hosts)
{
    static const char format[] = "%-*s  %-15s  %-20s  %-7s  %s\n";
    size_t width = strlen("NAME");

    for (size_t i = 0; i < hosts->count; i++)
        width = dfs_max(width, strlen(hosts->at[i].name));
    (void)printf(format, (int)width, "NAME", "ADDRESS", "ROLES", "DISKS", "STATE");
    for (size_t i = 0; i < hosts->count; i++) {
        const struct host *host = &hosts->at[i];
        const struct row row = row_of(host);
        struct dfs_conf_text roles = {};
        char shown[CLI_SHOWN_BYTES];
        char disks[48] = "-";

        for (const char *const *role = row.roles; *role != nullptr; role++)
            dfs_conf_text_add(&roles, ",%s", *role);
        if (host->servers.count > 0)
            (void)snprintf(disks, sizeof disks, "%zu/%zu", row.disks_up, host->servers.count);
        (void)printf(format, (int)width, cli_shown(host->name, shown), host->address[0] != '\0' ? host->address : "-",
                     roles.bytes + 1, disks, row.state);
        dfs_conf_text_close(&roles);
    }
}

struct given {
    const char *config_dir;
};

static const struct cli_option option_list[] = {HOST_CONFIG_DIR(given, config_dir)};

static enum dfs_status list_hosts(struct cli *cli, const struct given *given)
{
    CLI_SCOPED(host_inventory) hosts = {};
    enum dfs_status status = host_connect(cli, given->config_dir);

    if (status == DFS_OK)
        status = host_inventory_read(&cli->session, given->config_dir, &hosts);
    if (status == DFS_OK && cli->json)
        print_json(&hosts);
    else if (status == DFS_OK)
        print_table(&hosts);
    return status;
}

CLI_COMMAND_WITH(host_list, list_hosts, given, option_list);
