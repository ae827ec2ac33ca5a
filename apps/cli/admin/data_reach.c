#include "apps/cli/admin/data_reach.h"

#include "apps/cli/admin/servers.h"
#include "apps/cli/admin/status_problems.h"
#include "apps/common/address.h"
#include "apps/common/daemon/dial.h"
#include "core/base/mem.h"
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

/* Returns the servers to test. ret_addrs gets their addresses. */
static json_t *select_working(json_t *servers, json_t *health, struct dfs_addr *ret_addrs)
{
    json_t *working = json_array();

    for (size_t i = 0; i < json_array_size(servers); i++) {
        json_t *server = json_array_get(servers, i);
        struct dfs_addr *addr = &ret_addrs[json_array_size(working)];

        if (dfs_words_find("ACTIVE|DRAINING", cli_text_of(server, "state")) < 0 ||
            is_reported(health, cli_text_of(server, "node")))
            continue;
        if (dfs_address_resolve(cli_text_of(server, "address"), addr, NULL) == DFS_OK && addr->port != 0)
            (void)json_array_append_new(working, json_pack("{s:s, s:s, s:s}", "node", cli_text_of(server, "node"),
                                                           "name", cli_text_of(server, "name"), "address",
                                                           cli_text_of(server, "address")));
    }
    return working;
}

static void report_failed(json_t *failed, size_t total, bool is_acknowledged, json_t *health)
{
    const size_t count = json_array_size(failed);
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%sthis host cannot connect to %zu of %zu data server%s",
                      is_acknowledged ? CHECK " is acknowledged: " : "", count, total, cli_plural(total));
    for (size_t i = 0; i < count && i < NAMES_SHOWN; i++)
        dfs_conf_text_add(&text, "%s%s (%s)", i == 0 ? ": " : ", ",
                          dfs_quote_text(cli_text_of(json_array_get(failed, i), "name")).text,
                          cli_text_of(json_array_get(failed, i), "address"));
    if (count > NAMES_SHOWN)
        dfs_conf_text_add(&text, " and %zu more%s", count - NAMES_SHOWN, is_acknowledged ? "" : "; --json lists all");
    if (is_acknowledged)
        (void)json_array_append_new(json_object_get(health, "notes"), json_string(text.bytes));
    else
        cli_add_own_check(health,
                          json_pack("{s:s, s:s, s:s, s:s, s:O}", "name", CHECK, "text", text.bytes, "remedy", REMEDY,
                                    "severity", count == total ? "critical" : "warning", "servers", failed));
    dfs_conf_text_close(&text);
}

void cli_data_reach_report(struct cli_session *session, dfs_time_ns deadline, bool is_acknowledged, json_t *health)
{
    json_t *servers = cli_servers_names(session);
    struct dfs_addr *addrs = dfs_alloc_zero_array(json_array_size(servers) + 1, sizeof *addrs);
    json_t *working = select_working(servers, health, addrs);
    const size_t count = json_array_size(working);
    enum dfs_dial_result *results = dfs_alloc_zero_array(count + 1, sizeof *results);
    json_t *failed = json_array();
    size_t untested = json_array_size(servers) == 0 ? cli_number_of(json_object_get(health, "nodes"), "ACTIVE") : 0;

    (void)dfs_real_raise_descriptor_limit();
    dfs_dial_many(addrs, count, deadline, results);
    for (size_t i = 0; i < count; i++) {
        untested += results[i] == DFS_DIAL_UNTESTED;
        if (results[i] == DFS_DIAL_FAILED)
            (void)json_array_append(failed, json_array_get(working, i));
    }
    if (json_array_size(failed) > 0)
        report_failed(failed, count, is_acknowledged, health);
    if (untested > 0)
        (void)json_array_append_new(json_object_get(health, "notes"),
                                    json_sprintf("the connection to %zu data server%s could not be tested in time; "
                                                 "repeat with a longer --timeout",
                                                 untested, cli_plural(untested)));
    json_decref(failed);
    json_decref(working);
    json_decref(servers);
    dfs_free(results);
    dfs_free(addrs);
}
