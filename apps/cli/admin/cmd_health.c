/*
 * dfs explain, status: how the cluster is, which files are not whole, and why.
 */
#include "apps/cli/admin/data_reach.h"
#include "apps/cli/admin/host_session.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/admin/services.h"
#include "apps/cli/admin/standby_reach.h"
#include "apps/cli/admin/status_agent.h"
#include "apps/cli/admin/status_problems.h"
#include "apps/common/daemon/dial.h"
#include "apps/common/os/deadline.h"
#include "apps/common/os/output.h"
#include "apps/common/setup/service.h"
#include "apps/common/status/json.h"
#include "apps/common/status/token.h"
#include "apps/lib/lib.h"
#include "core/base/acknowledged.h"
#include "core/conf/units.h"

#include <stdio.h>
#include <string.h>

static const struct dfs_option plain_list[] = {CLI_OPTIONS};

/* Reads options and arguments of a command that has only the common options. -1: go on. */
static enum dfs_status take_plain(struct cli *cli, const char *name, int argc, char **argv, int min, int max,
                                  const char *what)
{
    cli_options_init(cli, name, plain_list, sizeof plain_list / sizeof plain_list[0]);
    if (cli_options_next(cli, argc, argv) == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    return cli_check_arguments(cli, min, max, what);
}

/* dfs explain ------------------------------------------------------------------------------------------------------ */

struct explain {
    json_t *blocks;
    bool more;
};

static void take_explain(void *ctx, const struct dfs_client_result *result)
{
    struct explain *explain = ctx;
    const struct dfs_m_explain_page *page = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_EXPLAIN_PAGE)
        return;
    for (uint32_t i = 0; i < page->blocks_count; i++) {
        const struct dfs_w_explain_block *block = &page->blocks[i];

        (void)json_array_append_new(
            explain->blocks,
            json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "index", cli_json_number(block->index), "copies",
                      cli_json_number(block->copies), "wanted", cli_json_number(block->wanted), "why",
                      cli_json_text(&block->why), "queue", cli_json_text(&block->queue), "position",
                      cli_json_number(block->position), "eta_ms", cli_json_number(block->eta_ms)));
    }
    explain->more = page->more != 0 && page->blocks_count > 0;
}

static void print_explain(const char *path, json_t *blocks)
{
    char file[CLI_SHOWN_BYTES];
    json_t *block;
    size_t i;

    (void)printf("%s\n", cli_shown(path, file));
    json_array_foreach(blocks, i, block)
    {
        const char *why = json_string_value(json_object_get(block, "why"));
        const char *queue = json_string_value(json_object_get(block, "queue"));
        const bool shown = queue != NULL && why != NULL && queue[0] != '\0' && strcmp(queue, why) != 0;

        (void)printf("  block %lld  %lld of %lld replicas  %s%s%s\n",
                     (long long)json_integer_value(json_object_get(block, "index")),
                     (long long)json_integer_value(json_object_get(block, "copies")),
                     (long long)json_integer_value(json_object_get(block, "wanted")), why != NULL ? why : "",
                     shown ? "; " : "", shown ? queue : "");
    }
}

enum dfs_status cli_explain(int argc, char **argv)
{
    const char *path = NULL;
    struct explain explain = {.blocks = NULL};
    struct cli_session session;
    struct cli cli;
    char what[DFS_PATH_BYTES_MAX + 16];
    enum dfs_status rc = take_plain(&cli, "explain", argc, argv, 1, 1, "argument PATH");

    if (rc != DFS_OK)
        return rc;
    rc = cli_take_path(&cli, cli.operands[0], &path);
    if (rc != DFS_OK)
        return rc;
    (void)snprintf(what, sizeof what, "EXPLAIN %s", path);
    rc = cli_session_open(&session, &cli, true, what);
    if (rc != DFS_OK)
        return rc;
    explain.blocks = json_array();
    do {
        const struct dfs_m_explain ask = {.path = dfs_text_of(path),
                                          .first_block = (uint32_t)json_array_size(explain.blocks)};

        explain.more = false;
        rc = cli_session_do(&session, what, DFS_CLIENT_EXPLAIN, &ask, take_explain, &explain);
    } while (rc == DFS_OK && explain.more && session.interrupts == 0);
    if (rc == DFS_OK && cli.json)
        cli_print_json(json_pack("{s:s, s:O}", "path", path, "blocks", explain.blocks));
    else if (rc == DFS_OK)
        print_explain(path, explain.blocks);
    json_decref(explain.blocks);
    cli_session_close(&session);
    return rc;
}

/* dfs status ------------------------------------------------------------------------------------------------------- */

struct status {
    json_t *health;
    struct cli_standby_reach reach;
    uint32_t acknowledged;
};

static void take_health(void *ctx, const struct dfs_client_result *result)
{
    struct status *status = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_HEALTH_DONE)
        return;
    status->health = dfs_health_json(result->message);
    status->acknowledged = ((const struct dfs_m_health_done *)result->message)->acknowledged;
    cli_standby_reach_init(&status->reach, result->message);
}

static unsigned long long number_of(json_t *object, const char *key)
{
    return (unsigned long long)json_integer_value(json_object_get(object, key));
}

/* "3 days ago", in the largest unit that fits. */
static void print_age(uint64_t age_s)
{
    static const struct {
        const char *name;
        uint64_t seconds;
    } units[] = {{"day", 86400}, {"hour", 3600}, {"minute", 60}, {"second", 1}};
    size_t unit = 0;

    while (unit < 3 && age_s < units[unit].seconds)
        unit++;
    const uint64_t count = age_s / units[unit].seconds;

    (void)printf("%llu %s%s ago", (unsigned long long)count, units[unit].name, cli_plural(count));
}

static void print_backup_age(uint64_t backup_ms, const char *kind)
{
    const uint64_t now_ms = dfs_real_wall() / DFS_MILLISECONDS;
    char taken[CLI_TIME_BYTES];

    if (backup_ms == 0) {
        (void)printf("backup   none since the cluster was created or restored; run dfs cluster backup\n");
        return;
    }
    (void)printf("backup   %s, ", cli_time(backup_ms, taken));
    print_age(now_ms > backup_ms ? (now_ms - backup_ms) / 1000 : 0);
    (void)printf("%s\n", strcmp(kind, "other") == 0
                             ? "; it may lack the CA, accounts and secrets, so run dfs cluster backup"
                             : "; it holds no file contents");
}

static void print_scrubs(json_t *scrub, uint64_t oldest_ms)
{
    const unsigned long long pending = number_of(scrub, "pending");

    if (scrub == NULL)
        return;
    if (number_of(scrub, "completed") == 0) {
        (void)printf("scrub    none completed yet\n");
        return;
    }
    (void)printf("scrub    oldest completed ");
    print_age(oldest_ms / 1000);
    if (pending > 0)
        (void)printf("; none yet on %llu server%s", pending, cli_plural(pending));
    (void)printf("\n");
}

static void print_snapshots(json_t *snapshots)
{
    const unsigned long long count = number_of(snapshots, "count");
    const unsigned long long schedules = number_of(snapshots, "schedules");
    char newest[CLI_TIME_BYTES];
    char size[CLI_SIZE_BYTES];

    if (count > 0 || schedules > 0)
        (void)printf("history  %llu snapshot%s, newest %s; %llu schedule%s; %s in deleted or replaced files\n", count,
                     cli_plural(count), cli_time(number_of(snapshots, "newest_ms"), newest), schedules,
                     cli_plural(schedules), cli_size(number_of(snapshots, "retained_bytes"), size));
}

/* domains  6 hosts, of which 2 may fail; 2 zones, of which 1 may fail */
static void print_domains(json_t *domains, const char *condition)
{
    const unsigned long long hosts = number_of(domains, "hosts");
    const unsigned long long zones = number_of(domains, "zones");

    (void)printf("domains  %llu host%s, of which %llu can fail without data loss", hosts, hosts == 1 ? "" : "s",
                 number_of(domains, "host_losses_survivable"));
    if (zones > 1)
        (void)printf("; %llu zones, of which %llu can fail without data loss", zones,
                     number_of(domains, "zone_losses_survivable"));
    (void)printf("%s\n", condition);
}

static void print_room(json_t *room)
{
    const uint64_t capacity = cli_number_of(room, "capacity_bytes");
    const uint64_t own = cli_number_of(room, "own_bytes") + cli_number_of(room, "overhead_bytes");
    const uint64_t left = cli_number_of(room, "free_bytes");
    const uint64_t known = own + left + cli_number_of(room, "unwritable_bytes");
    char sizes[4][CLI_SIZE_BYTES];

    (void)printf(
        "space    %s used by dfs, %s used by other programs, %s free; %s available for files after replication\n",
        cli_size(own, sizes[0]), cli_size(capacity > known ? capacity - known : 0, sizes[1]), cli_size(left, sizes[2]),
        cli_size(cli_number_of(room, "usable_bytes"), sizes[3]));
}

/* Without a majority, members that run fail the test too. */
static void print_members(json_t *journal)
{
    if (number_of(journal, "members") == 0)
        (void)printf("; the state of etcd is not known yet\n");
    else if (number_of(journal, "members_present") == 0)
        (void)printf("; etcd does not serve requests\n");
    else
        (void)printf("; %llu of %llu etcd members responding\n", number_of(journal, "members_present"),
                     number_of(journal, "members"));
}

/*
 * metadata ctl1 10.0.0.1:7401 leader
 *          ctl2 10.0.0.2:7401 standby, 0 batches behind
 *          ctl3 10.0.0.3:7401 not responding for 240 s
 */
static void print_metadata(json_t *servers, json_t *journal)
{
    bool is_streamed = false;
    char sizes[2][CLI_SIZE_BYTES];
    json_t *server;
    size_t i;

    json_array_foreach(servers, i, server)
    {
        const uint64_t silent_s = cli_number_of(server, "silent_ms") / 1000;
        const char *name = cli_text_of(server, "name");
        json_t *in_sync = json_object_get(server, "in_sync");

        is_streamed |= in_sync != NULL;
        (void)printf("%-8s %s%s%s ", i == 0 ? "metadata" : "", dfs_quote_text(name).text, name[0] != '\0' ? " " : "",
                     cli_text_of(server, "address"));
        if (json_is_true(json_object_get(server, "leads")))
            (void)printf("leader\n");
        else if (json_is_false(json_object_get(server, "responding")))
            (void)printf("not responding for %llu s\n", (unsigned long long)silent_s);
        else if (json_is_true(json_object_get(server, "fetching")))
            (void)printf("standby, fetching the metadata from the leader\n");
        else
            (void)printf(
                "standby%s, %llu journal writes behind the leader%s\n",
                in_sync == NULL         ? ""
                : json_is_true(in_sync) ? " (in sync)"
                                        : " (spare)",
                number_of(server, "behind"),
                json_is_null(json_object_get(server, "unsaved")) ? ", has not written a metadata checkpoint yet" : "");
    }
    if (is_streamed)
        (void)printf("journal  streamed");
    else
        (void)printf("journal  %s of %s used", cli_size(cli_number_of(journal, "bytes"), sizes[0]),
                     cli_size(cli_number_of(journal, "room_bytes"), sizes[1]));
    print_members(journal);
}

/* Auth servers or etcd members. */
static void print_services(json_t *health, const char *key)
{
    json_t *services = json_object_get(health, key);

    for (size_t i = 0; i < json_array_size(services); i++) {
        json_t *service = json_array_get(services, i);
        const char *failure = cli_text_of(service, "failure");
        char shown[CLI_SHOWN_BYTES];

        (void)printf("%-8s %s %s%s%s\n", i == 0 ? key : "", dfs_quote_text(cli_text_of(service, "name")).text,
                     cli_text_of(service, "role"), failure[0] != '\0' ? ", unavailable: " : "",
                     cli_shown(failure, shown));
    }
}

/* control  ctl1, ctl2 (joining), ctl3 (witness) */
static void print_control_hosts(json_t *hosts)
{
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        json_t *host = json_array_get(hosts, i);

        (void)printf("%s%s%s%s%s", i == 0 ? "control  " : "", dfs_quote_text(cli_text_of(host, "name")).text,
                     json_is_true(json_object_get(host, "witness")) ? " (witness)" : "",
                     json_is_true(json_object_get(host, "joining")) ? " (joining)" : "",
                     i + 1 < json_array_size(hosts) ? ", " : "\n");
    }
}

/* "0.7.0 (3), 0.6.0 (1)" */
static void print_version_counts(json_t *counts)
{
    const char *separator = "";
    const char *version;
    json_t *count;

    if (json_object_size(counts) == 0)
        (void)printf("none");
    json_object_foreach(counts, version, count)
    {
        (void)printf("%s%s (%lld)", separator, version, (long long)json_integer_value(count));
        separator = ", ";
    }
}

/*
 * version  0.7.0 on all servers
 * version  MIXED: metadata 0.7.0 (1); auth 0.6.0 (1); data 0.7.0 (3), 0.6.0 (1)
 */
static void print_versions(json_t *versions)
{
    static const char *const roles[] = {"metadata", "auth", "data"};
    json_t *mixed = json_object_get(versions, "mixed");

    if (json_is_false(mixed)) {
        (void)printf("version  %s on all servers\n",
                     json_object_iter_key(json_object_iter(json_object_get(versions, "metadata"))));
        return;
    }
    (void)printf("version  %s", json_is_true(mixed) ? "MIXED: " : "");
    for (size_t i = 0; i < sizeof roles / sizeof roles[0]; i++) {
        (void)printf("%s%s ", i > 0 ? "; " : "", roles[i]);
        print_version_counts(json_object_get(versions, roles[i]));
    }
    (void)printf("\n");
}

/* Before its first control token, a cluster lists no control hosts. */
static bool lacks_failover(json_t *health)
{
    return json_array_size(json_object_get(health, "auth")) == 1 &&
           json_array_size(json_object_get(health, "control_hosts")) == 0 &&
           json_object_get(health, "metadata") == NULL && number_of(json_object_get(health, "domains"), "hosts") > 1;
}

static bool is_said(json_t *checks, const char *words)
{
    json_t *check;
    size_t i;

    json_array_foreach(checks, i, check) if (strstr(cli_text_of(check, "text"), words) != NULL) return true;
    return false;
}

/* Replicas on a server in maintenance still count toward the failures that the cluster tolerates. */
static const char *tolerance_condition(json_t *health)
{
    const unsigned long long stopped = number_of(json_object_get(health, "nodes"), "MAINTENANCE");

    if (stopped == 0)
        return "";
    return stopped == 1 ? " (if the stopped server returns)" : " (if the stopped servers return)";
}

static void print_health(json_t *health)
{
    const char *condition = tolerance_condition(health);
    json_t *repair = json_object_get(health, "repair");
    json_t *checks = json_object_get(health, "checks");
    json_t *hosts = json_object_get(health, "control_hosts");
    const char *state;
    json_t *count;
    json_t *note;
    size_t i;

    cli_print_problems(health);
    (void)printf("nodes   ");
    json_object_foreach(json_object_get(health, "nodes"), state, count) if (json_integer_value(count) > 0)(void)
        printf(" %lld %s", (long long)json_integer_value(count), state);
    (void)printf("\n"
                 "blocks   %llu under-replicated, %llu of them with one replica; server failures tolerated: %llu "
                 "without data loss%s\n",
                 number_of(health, "under"), number_of(health, "one_copy"), number_of(health, "losses_survivable"),
                 condition);
    if (number_of(health, "degraded") > number_of(health, "under"))
        (void)printf("         %llu have replicas that are unavailable now\n", number_of(health, "degraded"));
    (void)printf("repair   %llu queued, %llu running\n", number_of(repair, "queued"), number_of(repair, "running"));
    if (json_object_get(health, "domains") != NULL)
        print_domains(json_object_get(health, "domains"), condition);
    print_control_hosts(hosts);
    if (lacks_failover(health))
        (void)printf("control  1 host, so there is no failover; add two with dfs host token --control\n");
    if (json_object_get(health, "metadata") != NULL)
        print_metadata(json_object_get(health, "metadata"), json_object_get(health, "journal"));
    print_services(health, "etcd");
    if (json_array_size(json_object_get(health, "auth")) > 1)
        print_services(health, "auth");
    if (json_object_get(health, "room") != NULL)
        print_room(json_object_get(health, "room"));
    if (json_is_true(json_object_get(json_object_get(health, "rebalance"), "runs"))) {
        char size[CLI_SIZE_BYTES];

        (void)printf("balance  %s left to move to emptier data servers; cancel with dfs rebalance --stop\n",
                     cli_size(cli_number_of(json_object_get(health, "rebalance"), "left_bytes"), size));
    }
    cli_trash_state_print(health);
    print_scrubs(json_object_get(health, "scrub"), number_of(health, "scrub_oldest_ms"));
    print_snapshots(json_object_get(health, "snapshots"));
    if (json_object_get(health, "last_backup_ms") != NULL)
        print_backup_age(number_of(health, "last_backup_ms"), cli_text_of(health, "last_backup_kind"));
    cli_services_print(health);
    print_versions(json_object_get(health, "versions"));
    cli_print_agent_findings(json_object_get(health, "agent_findings"));
    json_array_foreach(json_object_get(health, "notes"), i, note) if (!is_said(checks, json_string_value(note)))(void)
        printf("note     %s\n", json_string_value(note));
}

/* The question is how the cluster is now. A server that has not answered by then is the answer. */
#define STATUS_TIMEOUT "8s"

/* Closing the session may wait for auth or for a name lookup. It gets this long beyond the timeout. */
#define STATUS_CLOSE_NS DFS_SECONDS

/* The session has just used its access token as an administrator. */
static enum dfs_status print_page_token(const struct cli_session *session, bool as_json)
{
    const struct dfs_profile *profile = &session->profile;
    struct dfs_conf_text token = {0};
    uint64_t expires_s = 0;
    const char *access_token = dfs_client_token(session->dfs->client, &expires_s);

    if (!dfs_page_token_make(access_token, dfs_profile_pem(profile->certificate), dfs_profile_pem(profile->key),
                             &token))
        return cli_fail("STATUS", DFS_BAD_CONFIG,
                        "the profile has no certificate and key to sign a page token with; run dfs login USER");
    if (as_json)
        cli_print_json(json_pack("{s:s, s:o}", "token", token.bytes, "expires_ms",
                                 cli_json_number((expires_s + DFS_PAGE_TOKEN_LATE_S) * 1000)));
    else
        (void)printf("%s\n", token.bytes);
    dfs_conf_text_close(&token);
    return DFS_OK;
}

enum { STATUS_OPTION_TIMEOUT, STATUS_OPTION_PAGE_TOKEN, STATUS_OPTION_CONFIG_DIR };
static const struct dfs_option status_list[] = {
    [STATUS_OPTION_TIMEOUT] = {"timeout", 0, "TIME",
                               "time to wait for the servers to respond; default: " STATUS_TIMEOUT},
    [STATUS_OPTION_PAGE_TOKEN] = {"page-token", 0, NULL,
                                  "print a token with which the status page shows paths and account names"},
    [STATUS_OPTION_CONFIG_DIR] = {"config-dir", 0, "DIR",
                                  "use this control host's certificate; default without a login: " SERVICE_CONFIG_DIR},
    CLI_OPTIONS,
};

/* Sets cli->deadline. Returns an exit code, or -1 to continue. */
static enum dfs_status take_status_options(struct cli *cli, int argc, char **argv, bool *ret_wants_token,
                                           const char **ret_config_dir)
{
    const char *timeout = STATUS_TIMEOUT;
    int64_t timeout_ns = 0;
    struct dfs_why why;
    int at;

    cli_options_init(cli, "status", status_list, sizeof status_list / sizeof status_list[0]);
    while ((at = cli_options_next(cli, argc, argv)) >= 0) {
        if (at == STATUS_OPTION_TIMEOUT)
            timeout = cli->options.value;
        else if (at == STATUS_OPTION_CONFIG_DIR)
            *ret_config_dir = cli->options.value;
        else
            *ret_wants_token = true;
    }
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    if (*ret_wants_token && *ret_config_dir != NULL)
        return cli_bad_usage(cli, "--page-token needs a login; omit --config-dir");
    if (dfs_duration_parse(timeout, &timeout_ns, &why) != DFS_OK)
        return cli_bad_usage(cli, "--timeout: %s", why.text);
    if (timeout_ns < (int64_t)DFS_SECONDS)
        return cli_bad_usage(cli, "--timeout: %s must be at least 1s", dfs_quote_text(timeout).text);
    cli->deadline = dfs_time_add(dfs_real_mono(), (dfs_duration_ns)timeout_ns);
    return cli_check_arguments(cli, 0, 0, "nothing");
}

/* `config_dir`: of the host whose certificate the session uses, or NULL. */
static enum dfs_status read_health(struct cli_session *session, const char *config_dir, bool as_json,
                                   struct status *status)
{
    struct cli_job job;

    cli_session_start(session, &job, DFS_CLIENT_HEALTH, NULL, take_health, status);
    cli_session_wait(session, &job);
    const struct dfs_fault *fault = &job.result.fault;
    const bool is_outage =
        fault->status == DFS_UNAVAILABLE || fault->status == DFS_UNREACHABLE || fault->status == DFS_TIMEOUT;
    json_t *findings = cli_agent_findings(config_dir != NULL ? config_dir : SERVICE_CONFIG_DIR);
    enum dfs_status rc = fault->status;

    if (is_outage && json_array_size(findings) > 0)
        cli_print_status_failure(fault, findings, config_dir != NULL, as_json);
    else
        rc = cli_session_end(session, &job, "STATUS");
    if (rc == DFS_OK && config_dir != NULL && json_array_size(findings) > 0)
        (void)json_object_set(status->health, "agent_findings", findings);
    json_decref(findings);
    return rc;
}

/* The leader cannot know which servers this host reaches. */
static void test_connections(struct cli_session *session, dfs_time_ns deadline, const struct status *status)
{
    cli_data_reach_report(session, deadline, (status->acknowledged & DFS_ACKNOWLEDGED_DATA_UNREACHABLE) != 0,
                          status->health);
    if (dfs_time_add(dfs_real_mono(), DFS_DIAL_NS) <= deadline)
        cli_standby_reach_report(&status->reach, status->health);
}

enum dfs_status cli_status(int argc, char **argv)
{
    struct cli_session session;
    struct cli cli;
    struct status status = {.health = NULL};
    bool wants_token = false;
    const char *config_dir = NULL;
    enum dfs_status rc = take_status_options(&cli, argc, argv, &wants_token, &config_dir);

    if (rc != DFS_OK)
        return rc;
    dfs_deadline_set(cli.deadline,
                     "dfs: STATUS: TIMEOUT: timed out reading the profile or resolving its host names; "
                     "check this host's name server, or use IP addresses in the profile\n",
                     dfs_status_exit_code(DFS_TIMEOUT));
    if (config_dir == NULL && !wants_token && cli_host_session_is_default(&cli, SERVICE_CONFIG_DIR))
        config_dir = SERVICE_CONFIG_DIR;
    rc = config_dir != NULL ? cli_host_session_begin(config_dir, cli.deadline, "STATUS", &session)
                            : cli_session_open(&session, &cli, true, "STATUS");
    dfs_deadline_clear();
    if (rc != DFS_OK)
        return rc;
    rc = read_health(&session, config_dir, cli.json, &status);
    json_t *health = status.health;

    if (rc == DFS_OK && !wants_token)
        rc = cli_services_read(&session, health);
    if (rc == DFS_OK && !wants_token)
        test_connections(&session, cli.deadline, &status);
    if (rc == DFS_OK && wants_token)
        rc = print_page_token(&session, cli.json);
    else if (rc == DFS_OK && cli.json)
        cli_print_json(json_incref(health));
    else if (rc == DFS_OK)
        print_health(health);
    if (rc == DFS_OK && !wants_token && json_array_size(json_object_get(health, "checks")) > 0)
        rc = CLI_ANSWER_NO; /* the command worked, but the answer is no */
    json_decref(health);
    if (dfs_output_flush()) /* otherwise main reports the lost output */
        dfs_deadline_set(dfs_time_add(dfs_time_max(cli.deadline, dfs_real_mono()), STATUS_CLOSE_NS), "",
                         cli_exit_code(rc));
    cli_session_close(&session);
    dfs_deadline_clear();
    return rc;
}
