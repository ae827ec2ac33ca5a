/* dfs host list: one line for each host, with its roles. */
#include "apps/cli/admin/servers.h"
#include "apps/cli/host/inventory.h"
#include "apps/cli/host/options.h"

#include <stdio.h>
#include <string.h>

struct tally {
    unsigned up;
    unsigned running; /* also those that do not work */
    unsigned all;
};

static struct tally count_disks(json_t *host)
{
    json_t *servers = json_object_get(host, "servers");
    struct tally tally = {.all = (unsigned)json_array_size(servers)};

    for (size_t i = 0; i < tally.all; i++) {
        json_t *server = json_array_get(servers, i);
        const bool runs = !host_server_is_stopped(server) && strcmp(cli_text_of(server, "state"), "SUSPECT") != 0;

        tally.running += runs;
        tally.up += runs && !json_is_true(json_object_get(server, "disk_failed"));
    }
    return tally;
}

static const char *state_of(json_t *host)
{
    const char *control = cli_text_of(json_object_get(host, "control"), "state");
    json_t *gateways = json_object_get(host, "gateways");
    struct tally tally = count_disks(host);

    if (strcmp(control, "leaving") == 0 || strcmp(control, "not started") == 0)
        return control;
    tally.up += strcmp(control, "up") == 0;
    tally.all += strcmp(control, "up") == 0 || strcmp(control, "down") == 0;
    for (size_t i = 0; i < json_array_size(gateways); i++) {
        tally.up += strcmp(cli_text_of(json_array_get(gateways, i), "state"), "ok") == 0;
        tally.all++;
    }
    if (tally.all == 0)
        return control;
    return tally.up == tally.all ? "up" : tally.up + tally.running == 0 ? "down" : "degraded";
}

static json_t *row_of(json_t *host)
{
    json_t *control = json_object_get(host, "control");
    const struct tally disks = count_disks(host);
    json_t *roles = json_array();

    if (!json_is_null(control))
        (void)json_array_append_new(
            roles, json_string(json_is_true(json_object_get(control, "witness")) ? "witness" : "control"));
    if (disks.all > 0)
        (void)json_array_append_new(roles, json_string("data"));
    if (json_array_size(json_object_get(host, "gateways")) > 0)
        (void)json_array_append_new(roles, json_string("gateway"));
    return json_pack("{s:s, s:s, s:o, s:i, s:i, s:s}", "name", cli_text_of(host, "name"), "address",
                     cli_text_of(host, "address"), "roles", roles, "disks", disks.all, "disks_up", disks.up, "state",
                     state_of(host));
}

static void print_rows(json_t *rows)
{
    static const char format[] = "%-*s  %-15s  %-20s  %-7s  %s\n";
    size_t width = strlen("NAME");
    json_t *row;
    size_t index;

    json_array_foreach(rows, index, row)
    {
        if (strlen(cli_text_of(row, "name")) > width)
            width = strlen(cli_text_of(row, "name"));
    }
    (void)printf(format, (int)width, "NAME", "ADDRESS", "ROLES", "DISKS", "STATE");
    json_array_foreach(rows, index, row)
    {
        const char *address = cli_text_of(row, "address");
        json_t *roles = json_object_get(row, "roles");
        struct dfs_conf_text listed = {0};
        char shown[CLI_SHOWN_BYTES];
        char disks[32];

        for (size_t i = 0; i < json_array_size(roles); i++)
            dfs_conf_text_add(&listed, "%s%s", i > 0 ? "," : "", json_string_value(json_array_get(roles, i)));
        (void)snprintf(disks, sizeof disks, "%u/%u", (unsigned)cli_number_of(row, "disks_up"),
                       (unsigned)cli_number_of(row, "disks"));
        (void)printf(format, (int)width, cli_shown(cli_text_of(row, "name"), shown), address[0] != '\0' ? address : "-",
                     listed.bytes, cli_number_of(row, "disks") > 0 ? disks : "-", cli_text_of(row, "state"));
        dfs_conf_text_close(&listed);
    }
}

struct given {
    const char *config_dir;
};

static const struct cli_option option_list[] = {HOST_CONFIG_DIR(given, config_dir)};

static enum dfs_status list_hosts(struct cli *cli, const struct given *given)
{
    json_auto_t *hosts = nullptr;
    json_auto_t *rows = json_array();
    enum dfs_status status = host_session_open(cli, given->config_dir, &cli->session);

    if (status == DFS_OK)
        status = host_inventory_read(&cli->session, given->config_dir, &hosts);
    if (status != DFS_OK)
        return status;
    for (size_t i = 0; i < json_array_size(hosts); i++)
        (void)json_array_append_new(rows, row_of(json_array_get(hosts, i)));
    if (cli->json)
        cli_print_json(json_incref(rows));
    else
        print_rows(rows);
    return DFS_OK;
}

CLI_COMMAND_WITH(host_list, list_hosts, given, option_list);
