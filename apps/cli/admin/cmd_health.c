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

/* dfs explain ------------------------------------------------------------------------------------------------------ */

CLI_RECORDS(blocks, explain_block);

static json_t *explain_json(const char *path, const struct blocks *blocks)
{
    json_t *array = json_array();

    for (size_t i = 0; i < blocks->count; i++) {
        const struct dfs_w_explain_block *block = blocks->at[i];

        (void)json_array_append_new(
            array, json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "index", cli_json_number(block->index), "copies",
                             cli_json_number(block->copies), "wanted", cli_json_number(block->wanted), "why",
                             cli_json_text(&block->why), "queue", cli_json_text(&block->queue), "position",
                             cli_json_number(block->position), "eta_ms", cli_json_number(block->eta_ms)));
    }
    return json_pack("{s:s, s:o}", "path", path, "blocks", array);
}

static void print_explain(const char *path, const struct blocks *blocks)
{
    char file[CLI_SHOWN_BYTES];

    (void)printf("%s\n", cli_shown(path, file));
    for (size_t i = 0; i < blocks->count; i++) {
        const struct dfs_w_explain_block *block = blocks->at[i];

        (void)printf("  block %u  %u of %u replicas  %s", block->index, block->copies, block->wanted, block->why.at);
        if (block->queue.count > 0 && !dfs_text_equal(block->queue, block->why))
            (void)printf("; %s", block->queue.at);
        (void)printf("\n");
    }
}

static enum dfs_status explain(struct cli *cli)
{
    DFS_OWNED struct dfs_m_explain_page *page = nullptr;
    CLI_SCOPED(blocks) blocks = {};
    const char *path = nullptr;
    char what[DFS_PATH_BYTES_MAX + 16];
    enum dfs_status status = cli_take_path(cli, cli->operands[0], &path);

    if (status != DFS_OK)
        return status;
    (void)snprintf(what, sizeof what, "EXPLAIN %s", path);
    status = cli_connect(cli, what);
    if (status != DFS_OK)
        return status;
    do {
        const struct dfs_m_explain ask = {.path = dfs_text_of(path), .first_block = (uint32_t)blocks.count};

        status = cli_call_explain(&cli->session, what, &ask, &page);
        if (status != DFS_OK)
            return status;
        blocks_add(&blocks, page->blocks, page->blocks_count);
    } while (page->more != 0 && page->blocks_count > 0 && cli->session.interrupts == 0);
    if (cli->json)
        cli_print_json(explain_json(path, &blocks));
    else
        print_explain(path, &blocks);
    return DFS_OK;
}

CLI_COMMAND(explain, explain, .required = {"argument PATH"});

/* dfs status ------------------------------------------------------------------------------------------------------- */

struct report {
    json_t *health;
    struct cli_standby_reach reach;
    uint32_t acknowledged;
};

static void take_health(void *ctx, const struct dfs_client_result *result)
{
    struct report *report = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_HEALTH_DONE)
        return;
    report->health = dfs_health_json(result->message);
    report->acknowledged = ((const struct dfs_m_health_done *)result->message)->acknowledged;
    cli_standby_reach_init(&report->reach, result->message);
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
        (void)printf("backup   none outside the system disks since the cluster was created or restored\n");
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

static void print_redundancy(json_t *health)
{
    const char *condition = tolerance_condition(health);
    json_t *repair = json_object_get(health, "repair");

    if (json_is_null(json_object_get(health, "under"))) {
        (void)printf("blocks   the leader has just started, and has not counted their replicas yet\n");
        return;
    }
    (void)printf("blocks   %llu under-replicated, %llu of them with one replica; server failures tolerated: %llu "
                 "without data loss%s\n",
                 number_of(health, "under"), number_of(health, "one_copy"), number_of(health, "losses_survivable"),
                 condition);
    if (number_of(health, "degraded") > number_of(health, "under"))
        (void)printf("         %llu have replicas that are unavailable now\n", number_of(health, "degraded"));
    (void)printf("repair   %llu queued, %llu running\n", number_of(repair, "queued"), number_of(repair, "running"));
    if (json_object_get(health, "domains") != NULL)
        print_domains(json_object_get(health, "domains"), condition);
}

static void print_health(json_t *health)
{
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
    (void)printf("\n");
    print_redundancy(health);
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

struct status {
    const char *timeout;
    bool wants_token;
    const char *config_dir; /* of the host whose certificate the session uses, or nullptr */
};

static const struct cli_option status_options[] = {
    CLI_TEXT(status, timeout, "timeout", 0, "TIME",
             "time to wait for the servers to respond; default: " STATUS_TIMEOUT),
    CLI_FLAG(status, wants_token, "page-token", 0,
             "print a token with which the status page shows paths and account names"),
    CLI_TEXT(status, config_dir, "config-dir", 0, "DIR",
             "use this control host's certificate; default without a login: " SERVICE_CONFIG_DIR),
};

static enum dfs_status set_deadline(struct cli *cli, const char *timeout)
{
    int64_t timeout_ns = 0;
    struct dfs_why why;

    if (timeout == nullptr)
        timeout = STATUS_TIMEOUT;
    if (dfs_duration_parse(timeout, &timeout_ns, &why) != DFS_OK)
        return cli_bad_usage(cli, "--timeout: %s", why.text);
    if (timeout_ns < (int64_t)DFS_SECONDS)
        return cli_bad_usage(cli, "--timeout: %s must be at least 1s", dfs_quote_text(timeout).text);
    cli->deadline = dfs_time_add(dfs_real_mono(), (dfs_duration_ns)timeout_ns);
    return DFS_OK;
}

static enum dfs_status connect_in_time(struct cli *cli, struct status *given)
{
    enum dfs_status status;

    dfs_deadline_set(cli->deadline,
                     "dfs: STATUS: TIMEOUT: timed out reading the profile or resolving its host names; "
                     "check this host's name server, or use IP addresses in the profile\n",
                     dfs_status_exit_code(DFS_TIMEOUT));
    if (given->config_dir == nullptr && !given->wants_token && cli_host_session_is_default(cli, SERVICE_CONFIG_DIR))
        given->config_dir = SERVICE_CONFIG_DIR;
    if (given->config_dir != nullptr)
        status = cli_host_session_begin(given->config_dir, cli->deadline, "STATUS", &cli->session);
    else
        status = cli_connect(cli, "STATUS");
    dfs_deadline_clear();
    return status;
}

/* It does not use cli_call_health, because the agent's findings may change how a failure is printed. */
static enum dfs_status read_health(struct cli *cli, const char *config_dir, struct report *report)
{
    const bool is_own = config_dir != nullptr;
    struct cli_job job;

    cli_session_start(&cli->session, &job, DFS_CLIENT_HEALTH, nullptr, take_health, report);
    cli_session_wait(&cli->session, &job);
    const struct dfs_fault *fault = &job.result.fault;
    const bool is_outage =
        fault->status == DFS_UNAVAILABLE || fault->status == DFS_UNREACHABLE || fault->status == DFS_TIMEOUT;
    json_auto_t *findings = cli_agent_findings(is_own ? config_dir : SERVICE_CONFIG_DIR);

    if (is_outage && json_array_size(findings) > 0) {
        cli_print_status_failure(fault, findings, is_own, cli->json);
        return fault->status;
    }
    if (fault->status == DFS_OK && is_own && json_array_size(findings) > 0)
        (void)json_object_set(report->health, "agent_findings", findings);
    return cli_session_end(&cli->session, &job, "STATUS");
}

/* The leader cannot know which servers this host reaches. */
static void test_connections(struct cli *cli, const struct report *report)
{
    cli_data_reach_report(&cli->session, cli->deadline, (report->acknowledged & DFS_ACKNOWLEDGED_DATA_UNREACHABLE) != 0,
                          report->health);
    if (dfs_time_add(dfs_real_mono(), DFS_DIAL_NS) <= cli->deadline)
        cli_standby_reach_report(&report->reach, report->health);
}

static enum dfs_status report_health(struct cli *cli, const struct status *given)
{
    struct report report = {};
    enum dfs_status status = read_health(cli, given->config_dir, &report);
    json_auto_t *health = report.health;

    if (status == DFS_OK && given->wants_token)
        return print_page_token(&cli->session, cli->json);
    if (status == DFS_OK)
        status = cli_services_read(&cli->session, health);
    if (status != DFS_OK)
        return status;
    test_connections(cli, &report);
    if (cli->json)
        cli_print_json(json_incref(health));
    else
        print_health(health);
    return cli_answer(json_array_size(json_object_get(health, "checks")) == 0);
}

static enum dfs_status show_status(struct cli *cli, struct status *given)
{
    if (given->wants_token && given->config_dir != nullptr)
        return cli_bad_usage(cli, "--page-token needs a login; omit --config-dir");
    enum dfs_status status = set_deadline(cli, given->timeout);

    if (status == DFS_OK)
        status = connect_in_time(cli, given);
    if (status != DFS_OK)
        return status;
    status = report_health(cli, given);
    if (dfs_output_flush()) /* otherwise main reports the lost output */
        dfs_deadline_set(dfs_time_add(dfs_time_max(cli->deadline, dfs_real_mono()), STATUS_CLOSE_NS), "",
                         cli_exit_code(status));
    cli_session_close(&cli->session); /* the driver would close it without a deadline */
    dfs_deadline_clear();
    return status;
}

CLI_COMMAND_WITH(status, show_status, status, status_options);
