#include "apps/cli/admin/services.h"

#include "apps/cli/admin/servers.h"
#include "core/conf/units.h"
#include "net_real/real.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Longer than a failover. */
#define REPORT_NS (10 * DFS_SECONDS)
#define POLL_MS 100

/* Of each kind, apart from those with a problem. */
#define SOUND_SHOWN_MAX 10

void cli_service_report(struct cli_session *session, const struct dfs_service_draft *draft)
{
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), REPORT_NS);
    char shown[CLI_SHOWN_BYTES];
    struct cli_job job;

    session->quiet = true;
    cli_session_start(session, &job, DFS_CLIENT_REPORT_SERVICE, &draft->message, nullptr, nullptr);
    while (!job.is_done && !session->cancelled && dfs_real_mono() < until)
        cli_session_poll(session, POLL_MS);
    cli_session_leave(session, &job);
    const struct dfs_fault *fault = &job.result.fault;

    /* After a failure, the command has already printed the likely cause. */
    if (fault->status != DFS_OK && draft->message.report.state == DFS_SERVICE_OK)
        (void)fprintf(stderr, "dfs: warning: dfs status may not show this run: %s\n",
                      fault->status == DFS_ABORTED ? "the cluster did not respond" : cli_shown(fault->words, shown));
}

void cli_service_report_backup(struct cli_session *session, const char *detail, uint64_t period_ms, const char *error)
{
    struct dfs_service_draft draft;

    dfs_service_draft_init(&draft, DFS_SERVICE_BACKUP, detail, period_ms);
    dfs_service_draft_set(&draft, error, nullptr);
    cli_service_report(session, &draft);
    cli_session_close(session);
}

/* dfs status ------------------------------------------------------------------------------------------------------- */

enum dfs_status cli_services_fetch(struct cli_session *session, struct cli_services *services)
{
    DFS_OWNED struct dfs_m_services_page *page = nullptr;
    struct dfs_m_services from = {};

    do {
        const enum dfs_status status = cli_call_services(session, "STATUS", &from, &page);

        if (status != DFS_OK)
            return status;
        cli_services_add(services, page->services, page->services_count);
        from.after = page->next;
    } while (from.after != 0);
    return DFS_OK;
}

static int by_name(const void *a, const void *b)
{
    return strcmp((*(struct dfs_w_service_entry *const *)a)->report.name.at,
                  (*(struct dfs_w_service_entry *const *)b)->report.name.at);
}

enum dfs_status cli_services_read(struct cli_session *session, json_t *health)
{
    CLI_SCOPED(cli_services) services = {};
    json_t *list = json_array();
    enum dfs_status status = DFS_OK;

    if (cli_number_of(health, "services_total") > 0)
        status = cli_services_fetch(session, &services);
    if (services.count > 0)
        qsort(services.at, services.count, sizeof(struct dfs_w_service_entry *), by_name);
    for (size_t i = 0; i < services.count; i++)
        (void)json_array_append_new(list, dfs_service_json(services.at[i]));
    (void)json_object_set_new(health, "services", list);
    return status;
}

/* mirror@vault:/srv/copy (ann, 0.5.0) failed, last run 2027-01-01 04:05:00, next due 2027-01-01 05:05:00: ... */
static void print_service(json_t *service)
{
    const char *account = cli_text_of(service, "account");
    const char *error = cli_text_of(service, "error");
    char shown[CLI_SHOWN_BYTES];
    char time[CLI_TIME_BYTES];

    (void)printf("service  %s (", cli_shell_word(cli_text_of(service, "name"), shown));
    (void)printf("%s%s%s) %s", cli_shown(account, shown), account[0] != '\0' ? ", " : "",
                 cli_text_of(service, "version"), cli_text_of(service, "state"));
    if (strcmp(cli_text_of(service, "kind"), "gateway") != 0) {
        (void)printf(", last run %s", cli_time(cli_number_of(service, "reported_ms"), time));
        if (cli_number_of(service, "due_ms") != 0)
            (void)printf(", next due %s", cli_time(cli_number_of(service, "due_ms"), time));
    }
    (void)printf("%s%s\n", error[0] != '\0' ? ": " : "", cli_shown(error, shown));
}

void cli_services_print(json_t *health)
{
    json_t *services = json_object_get(health, "services");
    size_t sound[DFS_SERVICE_KINDS + 1] = {0};
    size_t omitted = 0;

    for (size_t i = 0; i < json_array_size(services); i++) {
        json_t *service = json_array_get(services, i);
        const char *state = cli_text_of(service, "state");

        if ((strcmp(state, "ok") == 0 || strcmp(state, "stopped") == 0) &&
            ++sound[dfs_service_kind_of(dfs_text_of(cli_text_of(service, "name")))] > SOUND_SHOWN_MAX)
            omitted++;
        else
            print_service(service);
    }
    if (omitted > 0)
        (void)printf("service  %zu more without a failure; see dfs status --json\n", omitted);
}

void cli_trash_state_print(json_t *health)
{
    json_t *trash = json_object_get(health, "trash");
    const uint64_t until_ms = cli_number_of(trash, "expired_until_ms");
    char size[CLI_SIZE_BYTES];
    char time[CLI_TIME_BYTES];

    if (cli_number_of(trash, "bytes") == 0 && until_ms == 0)
        return;
    (void)printf("trash    up to %s, kept for %s", cli_size(cli_number_of(trash, "bytes"), size),
                 dfs_duration_text((int64_t)(cli_number_of(trash, "keep_ms") * DFS_MILLISECONDS)).text);
    if (until_ms != 0)
        (void)printf("; for lack of space it reaches back only to %s", cli_time(until_ms, time));
    else if (strcmp(cli_text_of(trash, "when_full"), "expire") == 0)
        (void)printf(" unless space runs short");
    if (until_ms != 0 && cli_number_of(health, "last_backup_ms") != 0)
        (void)printf("; the last backup is %saffected",
                     json_is_true(json_object_get(trash, "backup_incomplete")) ? "" : "not ");
    (void)printf("\n");
}

/* dfs node forget -------------------------------------------------------------------------------------------------- */

enum dfs_status cli_service_forget(struct cli *cli, const char *name, bool revokes)
{
    const struct dfs_m_forget order = {.service = dfs_text_of(name)};
    char shown[CLI_SHOWN_BYTES];

    if (revokes)
        return cli_bad_usage(cli, "--revoke is for data servers; to lock out a service, change its account's password");
    if (order.service.count > DFS_SERVICE_NAME_BYTES_MAX || dfs_printable_bytes(order.service) < order.service.count)
        return cli_bad_usage(cli, "invalid name of a service; copy it from dfs status");
    enum dfs_status status = cli_connect(cli, "FORGET");

    if (status == DFS_OK)
        status = cli_call_forget(&cli->session, "FORGET", &order, nullptr);
    if (status == DFS_OK && cli->json)
        cli_print_json(json_pack("{s:s}", "service", name));
    else if (status == DFS_OK)
        (void)printf("%s was removed from the status; it returns if it runs again\n", cli_shown(name, shown));
    return status;
}
