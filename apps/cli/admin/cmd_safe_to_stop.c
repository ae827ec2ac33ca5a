/* dfs node safe-to-stop: whether data servers, or whole hosts, can be stopped now. */
#include "apps/cli/admin/host_session.h"
#include "apps/cli/admin/standby_reach.h"
#include "apps/cli/admin/without.h"
#include "apps/common/setup/service.h"
#include "apps/common/status/hosts.h"

#include <stdio.h>
#include <string.h>

#define WHAT "SAFE-TO-STOP"

static void print_unreadable(const struct cli_without *without)
{
    if (without->unreadable > 0)
        (void)printf("no: %llu block%s would become unreadable, because no other running data server has an intact "
                     "replica; affected files include:\n",
                     (unsigned long long)without->unreadable, cli_plural(without->unreadable));
    for (size_t i = 0; i < json_array_size(without->paths); i++)
        (void)printf("  %s\n", dfs_quote_text(json_string_value(json_array_get(without->paths, i))).text);
}

static json_t *verdict_json(const struct cli_without *without, bool is_safe, const char *refusal)
{
    const struct dfs_text text = dfs_text_of(refusal);

    return json_pack("{s:b, s:o, s:O, s:o}", "safe", (int)is_safe, "unreadable_blocks",
                     cli_json_number(without->unreadable), "paths", without->paths, "refusal", cli_json_text(&text));
}

static enum dfs_status judge_servers(const struct cli_without *without, bool as_json)
{
    const bool is_safe = without->unreadable == 0 && without->refusal[0] == '\0';
    char shown[CLI_SHOWN_BYTES];

    if ((without->stops & DFS_STOPS_METADATA) != 0)
        (void)fprintf(stderr, "warning: stop only these data servers: the cluster stops without the control hosts "
                              "among their hosts; before a reboot, use --host\n");
    if (as_json) {
        cli_print_json(verdict_json(without, is_safe, without->refusal));
        return cli_answer(is_safe);
    }
    if (is_safe)
        (void)printf("yes: all files remain readable, and writes remain possible%s\n",
                     without->thin > 0 ? "; under-replicated blocks will be re-replicated after a delay" : "");
    if (without->refusal[0] != '\0')
        (void)printf("no: %s\n", cli_shown(without->refusal, shown));
    print_unreadable(without);
    return cli_answer(is_safe);
}

#define REASONS_MAX 5

static size_t list_reasons(const struct cli_without *without, const char *reasons[REASONS_MAX])
{
    size_t count = 0;

    if ((without->stops & DFS_STOPS_METADATA) != 0)
        reasons[count++] = "the whole cluster would stop: no other metadata server could lead, or etcd would lose its "
                           "majority; see dfs status";
    if ((without->stops & DFS_STOPS_LOGINS) != 0)
        reasons[count++] = "logins would stop: no other auth server is working";
    if ((without->stops & DFS_STOPS_WRITES) != 0)
        reasons[count++] = without->refusal[0] != '\0' ? without->refusal : "changes are blocked; see dfs status";
    if ((without->stops & DFS_STOPS_READS) != 0 && without->unreadable == 0)
        reasons[count++] = "some files cannot be read already; see dfs status";
    if (without->objection[0] != '\0')
        reasons[count++] = without->objection;
    return count;
}

static enum dfs_status judge_hosts(const struct cli_without *without, bool as_json)
{
    const char *reasons[REASONS_MAX] = {""};
    const size_t count = list_reasons(without, reasons);
    const unsigned stops = without->stops | (without->unreadable > 0 ? (unsigned)DFS_STOPS_READS : 0);
    const bool is_safe = count == 0 && stops == 0;
    char shown[CLI_SHOWN_BYTES];

    if (as_json) {
        json_t *verdict = verdict_json(without, is_safe, reasons[0]);

        (void)json_object_set_new(verdict, "stops", dfs_stops_json(stops));
        cli_print_json(verdict);
        return cli_answer(is_safe);
    }
    if (is_safe)
        (void)printf("yes: reads, writes and logins continue, and nothing is known to prevent a restart; mounts and "
                     "S3 gateways on that host are not considered\n");
    for (size_t i = 0; i < count; i++)
        (void)printf("no: %s\n", cli_shown(reasons[i], shown));
    print_unreadable(without);
    return cli_answer(is_safe);
}

static void take_reach(void *ctx, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK && result->number == DFS_MSG_HEALTH_DONE)
        cli_standby_reach_init(ctx, result->message);
}

static enum dfs_status add_own_objection(struct cli_session *session, struct cli_without *without)
{
    struct cli_standby_reach reach = {.count = 0};
    const enum dfs_status rc = cli_session_do(session, WHAT, DFS_CLIENT_HEALTH, NULL, take_reach, &reach);

    (void)cli_standby_reach_test(&reach, without->objection);
    return rc;
}

static enum dfs_status ask(struct cli_session *session, const struct cli *cli, struct cli_stopping *stopping)
{
    struct cli_without without = {.paths = json_array()};
    const bool is_about_hosts = stopping->hosts_count > 0;
    json_t *servers = NULL;
    enum dfs_status rc = is_about_hosts ? DFS_OK : cli_stopping_read(session, cli, WHAT, stopping, &servers);

    if (rc == DFS_OK)
        rc = cli_without_ask(session, WHAT, stopping, &without);
    if (rc == DFS_OK && is_about_hosts && without.stops == 0 && without.objection[0] == '\0')
        rc = add_own_objection(session, &without);
    if (rc == DFS_OK)
        rc = is_about_hosts ? judge_hosts(&without, cli->json) : judge_servers(&without, cli->json);
    json_decref(without.paths);
    json_decref(servers);
    return rc;
}

enum dfs_status cli_node_safe_to_stop(int argc, char **argv)
{
    static const struct dfs_option list[] = {
        {"host", 0, NULL, "each NAME is a host: judge a reboot of it, with all its servers"}, CLI_OPTIONS};
    struct cli_stopping stopping = {.count = 0};
    struct cli_session session;
    struct cli cli;
    bool names_hosts = false;
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "node safe-to-stop", list, sizeof list / sizeof list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        names_hosts = true;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cli, 1, DFS_WITHOUT_NODES_MAX, "argument NAME");
    if (rc != DFS_OK)
        return rc;
    for (int i = 0; names_hosts && i < cli.operands_count; i++) {
        if (strlen(cli.operands[i]) > DFS_SERVER_NAME_BYTES_MAX)
            return cli_bad_usage(&cli, "a host name has at most %d bytes", DFS_SERVER_NAME_BYTES_MAX);
        stopping.hosts[stopping.hosts_count++].words = dfs_text_of(cli.operands[i]);
    }
    rc = cli_host_session_is_default(&cli, SERVICE_CONFIG_DIR)
             ? cli_host_session_begin(SERVICE_CONFIG_DIR, 0, WHAT, &session)
             : cli_session_open(&session, &cli, true, WHAT);
    if (rc != DFS_OK)
        return rc;
    rc = ask(&session, &cli, &stopping);
    cli_session_close(&session);
    return rc;
}
