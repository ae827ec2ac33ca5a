#include "apps/cli/admin/data_reach.h"

#include "apps/cli/admin/servers.h"
#include "apps/cli/admin/status_problems.h"
#include "apps/common/daemon/dial.h"
#include "core/conf/words.h"

#include <string.h>

#define CHECK "DATA_UNREACHABLE"
#define NAMES_SHOWN 8

#define REMEDY \
    "open their ports to all clients in every firewall, or correct \"advertise\" in their configuration. If this " \
    "host needs no file contents, run dfs config set acknowledged_checks " CHECK

/* The leader's own check says more about a server that it misses, or that its peers cannot reach. */
static bool is_reported(json_t *health, const char *node)
{
    json_t *checks = json_object_get(health, "checks");

    for (size_t i = 0; i < json_array_size(checks); i++) {
        json_t *check = json_array_get(checks, i);

        if (strcmp(cli_text_of(check, "node"), node) == 0 &&
            dfs_words_find("SERVER_GONE|SERVER_SILENT|SERVER_UNREACHABLE", cli_text_of(check, "name")) >= 0)
            return true;
    }
    return false;
}

static bool is_to_be_tested(const struct cli_server *server, json_t *health)
{
    const struct dfs_w_server *record = server->record;
    const bool works = record->state == DFS_NODE_ACTIVE || record->state == DFS_NODE_DRAINING;

    return works && record->addr.port != 0 && !is_reported(health, server->id);
}

static json_t *failed_json(const struct cli_servers *failed)
{
    json_t *array = json_array();

    for (const struct cli_server *server = failed->at; server < failed->at + failed->count; server++)
        (void)json_array_append_new(array, json_pack("{s:s, s:s, s:s}", "node", server->id, "name",
                                                     server->record->name.at, "address", server->address));
    return array;
}

static void report_failed(const struct cli_servers *failed, size_t total, bool is_acknowledged, json_t *health)
{
    const size_t count = failed->count;
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%sthis host cannot connect to %zu of %zu data server%s",
                      is_acknowledged ? CHECK " is acknowledged: " : "", count, total, cli_plural(total));
    for (size_t i = 0; i < count && i < NAMES_SHOWN; i++)
        dfs_conf_text_add(&text, "%s%s (%s)", i == 0 ? ": " : ", ", dfs_quote_text(failed->at[i].record->name.at).text,
                          failed->at[i].address);
    if (count > NAMES_SHOWN)
        dfs_conf_text_add(&text, " and %zu more%s", count - NAMES_SHOWN, is_acknowledged ? "" : "; --json lists all");
    if (is_acknowledged)
        (void)json_array_append_new(json_object_get(health, "notes"), json_string(text.bytes));
    else
        cli_add_own_check(health, json_pack("{s:s, s:s, s:s, s:s, s:o}", "name", CHECK, "text", text.bytes, "remedy",
                                            REMEDY, "severity", count == total ? "critical" : "warning", "servers",
                                            failed_json(failed)));
    dfs_conf_text_close(&text);
}

void cli_data_reach_report(struct cli_session *session, dfs_time_ns deadline, bool is_acknowledged, json_t *health)
{
    CLI_SCOPED(cli_servers) servers = cli_servers_fetch_quietly(session);
    CLI_SCOPED(cli_servers) failed = {};
    DFS_OWNED struct dfs_addr *addrs = dfs_alloc_zero_array(servers.count, sizeof *addrs);
    DFS_OWNED enum dfs_dial_result *results = dfs_alloc_zero_array(servers.count, sizeof *results);
    DFS_OWNED size_t *positions = dfs_alloc_zero_array(servers.count, sizeof *positions);
    size_t count = 0;
    size_t untested = 0;

    if (servers.count == 0)
        untested = cli_number_of(json_object_get(health, "nodes"), "ACTIVE");
    for (size_t i = 0; i < servers.count; i++) {
        if (!is_to_be_tested(&servers.at[i], health))
            continue;
        positions[count] = i;
        addrs[count++] = servers.at[i].record->addr;
    }
    (void)dfs_real_raise_descriptor_limit();
    dfs_dial_many(addrs, count, deadline, results);
    for (size_t i = 0; i < count; i++) {
        untested += results[i] == DFS_DIAL_UNTESTED;
        if (results[i] == DFS_DIAL_FAILED)
            (void)cli_servers_add(&failed, servers.at[positions[i]].record);
    }
    if (failed.count > 0)
        report_failed(&failed, count, is_acknowledged, health);
    if (untested > 0)
        (void)json_array_append_new(json_object_get(health, "notes"),
                                    json_sprintf("the connection to %zu data server%s could not be tested in time; "
                                                 "repeat with a longer --timeout",
                                                 untested, cli_plural(untested)));
}
