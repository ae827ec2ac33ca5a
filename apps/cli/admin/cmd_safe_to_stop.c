/* dfs node safe-to-stop: whether data servers, or whole hosts, can be stopped now. */
#include "apps/cli/admin/host_session.h"
#include "apps/cli/admin/standby_reach.h"
#include "apps/cli/admin/without.h"
#include "apps/common/setup/service.h"
#include "apps/common/status/hosts.h"

#include <stdio.h>
#include <string.h>

#define WHAT "SAFE-TO-STOP"

struct safe_to_stop {
    bool names_hosts;
};

static const struct cli_option options[] = {
    CLI_FLAG(safe_to_stop, names_hosts, "host", 0, "each NAME is a host: judge a reboot of it, with all its servers"),
};

static void print_unreadable(const struct cli_without *without)
{
    if (without->unreadable > 0)
        (void)printf("no: %llu block%s would become unreadable, because no other running data server has an intact "
                     "replica; affected files include:\n",
                     (unsigned long long)without->unreadable, cli_plural(without->unreadable));
    for (size_t i = 0; i < without->paths->count; i++)
        (void)printf("  %s\n", dfs_quote_text(without->paths->at[i]->path.at).text);
}

static json_t *verdict_json(const struct cli_without *without, bool is_safe, const char *refusal)
{
    const struct dfs_text text = dfs_text_of(refusal);

    return json_pack("{s:b, s:o, s:o, s:o}", "safe", (int)is_safe, "unreadable_blocks",
                     cli_json_number(without->unreadable), "paths", cli_fsck_paths_json(without->paths), "refusal",
                     cli_json_text(&text));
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

static enum dfs_status add_own_objection(struct cli_session *session, struct cli_without *without)
{
    DFS_OWNED struct dfs_m_health_done *health = nullptr;
    struct cli_standby_reach reach;
    const enum dfs_status status = cli_call_health(session, WHAT, nullptr, &health);

    if (status != DFS_OK)
        return status;
    cli_standby_reach_init(&reach, health);
    (void)cli_standby_reach_test(&reach, without->objection);
    return DFS_OK;
}

static enum dfs_status safe_to_stop(struct cli *cli, const struct safe_to_stop *given)
{
    CLI_SCOPED(cli_servers) servers = {};
    CLI_SCOPED(cli_fsck_paths) paths = {};
    struct cli_without without = {.paths = &paths};
    struct cli_stopping stopping = {};
    enum dfs_status status;

    for (int i = 0; given->names_hosts && i < cli->operands_count; i++) {
        if (strlen(cli->operands[i]) > DFS_SERVER_NAME_BYTES_MAX)
            return cli_bad_usage(cli, "a host name has at most %d bytes", DFS_SERVER_NAME_BYTES_MAX);
        stopping.hosts[stopping.hosts_count++].words = dfs_text_of(cli->operands[i]);
    }
    if (cli_host_session_is_default(cli, SERVICE_CONFIG_DIR))
        status = cli_host_session_begin(SERVICE_CONFIG_DIR, 0, WHAT, &cli->session);
    else
        status = cli_connect(cli, WHAT);
    if (status == DFS_OK && !given->names_hosts)
        status = cli_stopping_read(cli, WHAT, &stopping, &servers);
    if (status == DFS_OK)
        status = cli_without_ask(&cli->session, WHAT, &stopping, &without);
    if (status == DFS_OK && given->names_hosts && without.stops == 0 && without.objection[0] == '\0')
        status = add_own_objection(&cli->session, &without);
    if (status != DFS_OK)
        return status;
    if (given->names_hosts)
        return judge_hosts(&without, cli->json);
    return judge_servers(&without, cli->json);
}

CLI_COMMAND_WITH(node_safe_to_stop, safe_to_stop, safe_to_stop, options, .required = {"argument NAME"},
                 .optional = DFS_WITHOUT_NODES_MAX - 1);
