#include "core/meta/admin/services.h"

#include "core/meta/access/audit.h"
#include "core/meta/failover/servers.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/lead.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/task.h"
#include "core/meta/sessions/session.h"
#include "core/wire/service.h"

#define EXAMINE_NS (2 * DFS_SECONDS)

/* A gateway is overdue after this many periods. A job reports when it ends, and its run may take one period. */
#define GATEWAY_PERIODS 4
#define JOB_PERIODS 2

/* Every gateway's account may write here. */
#define GATEWAY_DIRECTORY ".s3"

static void append(struct dfs_meta *meta, struct dfs_w_service_entry entry, struct dfs_id reporter, bool forgets)
{
    struct meta_r_backup record = meta->records->backup;

    record.service = &entry;
    record.service_count = 1;
    record.forgets = forgets;
    record.reporter = reporter;
    meta_append_group(meta);
    meta_append(meta, META_RECORD_BACKUP, &record);
}

static void forget(struct dfs_meta *meta, const struct dfs_w_service_entry *entry)
{
    append(meta, *entry, (struct dfs_id){{0}}, true);
}

/* A stopped gateway is no problem if another of its account has taken over. Of several, only the last one counts. */
static bool is_last_gateway(const struct dfs_meta *meta, const struct dfs_w_service_entry *entry)
{
    const struct meta_service *service;

    for (uint64_t key = 0; (service = meta_services_after(meta->services, key)) != NULL; key = service->key) {
        const struct dfs_w_service_entry *other = &service->entry;

        if (other->report.kind == DFS_SERVICE_GATEWAY && dfs_text_equal(other->account, entry->account) &&
            (other->report.state != DFS_SERVICE_STOPPED || other->reported_ms > entry->reported_ms))
            return false;
    }
    return true;
}

bool meta_service_fails(const struct dfs_meta *meta, const struct dfs_w_service_entry *entry)
{
    const struct dfs_w_service_report *report = &entry->report;

    if (report->state == DFS_SERVICE_STOPPED)
        return report->kind == DFS_SERVICE_GATEWAY && is_last_gateway(meta, entry);
    if (report->state != DFS_SERVICE_FAILED)
        return report->state == DFS_SERVICE_OVERDUE;
    /* A backup from any host makes up for one that has no schedule. */
    return report->period_ms != 0 ||
           (report->kind == DFS_SERVICE_BACKUP && entry->reported_ms >= meta->records->backup.wall_ms);
}

/* Overdue services ------------------------------------------------------------------------------------------------- */

static bool is_overdue(const struct dfs_meta *meta, const struct meta_service *service)
{
    const struct dfs_w_service_report *report = &service->entry.report;
    const dfs_duration_ns silent_ns = meta->fair - dfs_time_max(service->heard_at, meta->clients->begun_at);

    if (dfs_service_due_ms(&service->entry) == 0)
        return false;
    if (report->kind == DFS_SERVICE_GATEWAY)
        return silent_ns / DFS_MILLISECONDS > GATEWAY_PERIODS * report->period_ms;
    return meta->wall / DFS_MILLISECONDS > service->entry.reported_ms + JOB_PERIODS * report->period_ms;
}

/*
 * A host that was restored from the archive of a sole control host knows no identity to revoke. With a shared journal,
 * however, an unlisted server may be one that an operator runs without an agent.
 */
static bool has_lost_its_host(const struct dfs_meta *meta, const struct meta_service *service)
{
    if (dfs_id_is_zero(&service->reporter))
        return false;
    return meta_hosts_revokes(meta->hosts, &service->reporter) ||
           (!meta_journal_is_shared(meta->journal) && meta_has_control_hosts(meta) &&
            meta_hosts_find(&meta->hosts->record, &service->reporter) == NULL);
}

static dfs_time_ns services_step(struct dfs_meta *meta)
{
    struct meta_services *services = meta->services;
    const struct meta_service *service;

    if (services->all.count == 0)
        return DFS_NEVER;
    if (meta->now < services->examine_at)
        return services->examine_at;
    for (uint64_t key = 0; (service = meta_services_after(services, key)) != NULL;) {
        struct dfs_w_service_entry entry = service->entry;

        key = service->key;
        if (!meta_may_append(meta))
            break;
        if (has_lost_its_host(meta, service)) {
            forget(meta, &entry);
        } else if (entry.report.state != DFS_SERVICE_OVERDUE && is_overdue(meta, service)) {
            entry.report.state = DFS_SERVICE_OVERDUE;
            append(meta, entry, service->reporter, false);
        }
    }
    services->examine_at = meta->now + EXAMINE_NS;
    return services->examine_at;
}

/* REPORT_SERVICE --------------------------------------------------------------------------------------------------- */

static bool is_printable(struct dfs_text text)
{
    return dfs_printable_bytes(text) == text.count;
}

static bool is_valid(const struct dfs_w_service_report *report)
{
    if (report->kind != DFS_SERVICE_GATEWAY && (report->http.port != 0 || report->restart_error.count > 0))
        return false;
    return dfs_service_kind_of(report->name) == report->kind && report->state != DFS_SERVICE_OVERDUE &&
           is_printable(report->name) && is_printable(report->error) && is_printable(report->restart_error);
}

static bool may_report(const struct meta_peer *peer, enum dfs_service_kind kind)
{
    if (peer->kind == META_PEER_STANDBY)
        return kind == DFS_SERVICE_BACKUP;
    if (kind == DFS_SERVICE_GATEWAY)
        return dfs_scope_allows(peer->claims.scope, 'w', GATEWAY_DIRECTORY, strlen(GATEWAY_DIRECTORY));
    return kind == DFS_SERVICE_MIRROR || dfs_scope_allows(peer->claims.scope, 'a', "", 0);
}

/* At its limit, an account loses its oldest entry that is neither failing nor expected again. false: it has none. */
static bool make_room(struct dfs_meta *meta, struct dfs_text account)
{
    const struct dfs_w_service_entry *oldest = NULL;
    const struct meta_service *service;
    uint32_t count = 0;

    for (uint64_t key = 0; (service = meta_services_after(meta->services, key)) != NULL; key = service->key) {
        const struct dfs_w_service_entry *entry = &service->entry;

        if (!dfs_text_equal(entry->account, account))
            continue;
        count++;
        if (dfs_service_due_ms(entry) == 0 && !meta_service_fails(meta, entry) &&
            (oldest == NULL || entry->reported_ms < oldest->reported_ms))
            oldest = entry;
    }
    if (count >= META_SERVICES_PER_ACCOUNT_MAX && oldest != NULL)
        forget(meta, oldest);
    return count < META_SERVICES_PER_ACCOUNT_MAX || oldest != NULL;
}

static bool is_heartbeat(const struct dfs_w_service_report *now, const struct dfs_w_service_report *before)
{
    return now->kind == DFS_SERVICE_GATEWAY && now->state == before->state && now->release == before->release &&
           now->period_ms == before->period_ms && dfs_addr_equal(&now->http, &before->http) &&
           dfs_text_equal(now->error, before->error) && dfs_text_equal(now->restart_error, before->restart_error);
}

static struct dfs_w_service_entry entry_of(const struct dfs_meta *meta, const struct meta_peer *peer,
                                           const struct dfs_w_service_report *report)
{
    struct dfs_w_service_entry entry = {
        .report = *report, .account = dfs_text_of(peer->claims.subject), .reported_ms = meta->wall / DFS_MILLISECONDS};
    const struct meta_service *known = meta_services_find(meta->services, &entry);

    if (report->http.port != 0 && dfs_addr_equal(&report->http, &(struct dfs_addr){.port = report->http.port}))
        memcpy(entry.report.http.ip, peer->from.ip, sizeof peer->from.ip);
    if (report->state == DFS_SERVICE_OK)
        entry.succeeded_ms = entry.reported_ms;
    else if (known != NULL)
        entry.succeeded_ms = known->entry.succeeded_ms;
    if (report->period_ms == 0 && known != NULL) /* a run by hand does not end the schedule */
        entry.report.period_ms = known->entry.report.period_ms;
    return entry;
}

struct meta_intent meta_intent_report_service(struct dfs_m_report_service *body)
{
    (void)body;
    return (struct meta_intent){.appends = META_APPENDS_IF_ABLE};
}

struct meta_result meta_on_report_service(struct dfs_meta *meta, struct meta_request *request,
                                          const struct dfs_m_report_service *body)
{
    if (!is_valid(&body->report))
        return meta_status(DFS_BAD_REQUEST, "invalid report: it needs a name such as mirror@HOST, printable texts, and "
                                            "only the fields of its kind");
    if (!may_report(request->peer, body->report.kind))
        return meta_denied(meta);
    const struct dfs_w_service_entry entry = entry_of(meta, request->peer, &body->report);
    struct meta_service *service = meta_services_find(meta->services, &entry);
    const struct dfs_id reporter =
        request->peer->kind == META_PEER_STANDBY ? request->peer->link.peer.node : (struct dfs_id){{0}};

    if (service != NULL && is_heartbeat(&entry.report, &service->entry.report))
        meta_services_assign(meta->services, &entry, &reporter);
    else if (!meta_may_append(meta))
        return meta_status(DFS_UNAVAILABLE, "the metadata server accepts no changes at present; see dfs status");
    else if (service != NULL || make_room(meta, entry.account))
        append(meta, entry, reporter, false);
    else
        return meta_status(DFS_QUOTA_EXCEEDED, "this account has 256 services, which is the limit; ask an "
                                               "administrator to remove some with dfs node forget");
    service = meta_services_find(meta->services, &entry);
    if (service != NULL) /* unless the journal has failed */
        service->heard_at = meta->fair;
    return meta_answer(meta, request, &(struct dfs_m_service_noted){meta->config.shares_metrics});
}

/* SERVICES and FORGET ---------------------------------------------------------------------------------------------- */

struct meta_result meta_on_services(struct dfs_meta *meta, struct meta_request *request,
                                    const struct dfs_m_services *body)
{
    struct dfs_w_service_entry entries[DFS_SERVICES_PAGE_MAX];
    struct dfs_m_services_page page = {.next = body->after, .services = entries};
    const struct meta_service *service;

    while ((service = meta_services_after(meta->services, page.next)) != NULL &&
           page.services_count < DFS_SERVICES_PAGE_MAX) {
        entries[page.services_count++] = service->entry;
        page.next = service->key;
    }
    page.next = service != NULL ? page.next : 0;
    /* Like HEALTH_2, it is answered even while the journal hangs. */
    if (meta_lead_is_cut_off(meta->lead) || meta->servers->is_engine_full)
        dfs_link_send(&request->peer->link, request->id, DFS_MSG_SERVICES_PAGE, &page);
    else
        meta_send(meta, request->peer, request->id, DFS_MSG_SERVICES_PAGE, &page);
    return META_ANSWERED;
}

struct meta_result meta_services_forget(struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text name)
{
    const size_t count = meta->services->all.count;
    const struct meta_service *service;

    for (uint64_t key = 0; (service = meta_services_after(meta->services, key)) != NULL;) {
        key = service->key;
        if (dfs_text_equal(service->entry.report.name, name))
            forget(meta, &service->entry);
    }
    if (meta->services->all.count == count)
        return meta_status(DFS_NOT_FOUND, "no such backup, mirror or gateway; see dfs status");
    meta_audit(meta, peer, "service forgotten", name.at, name.count);
    return (struct meta_result){.is_applied = true};
}

void meta_services_forget_nightly(struct dfs_meta *meta)
{
    const struct meta_service *service;

    for (uint64_t key = 0; (service = meta_services_after(meta->services, key)) != NULL;) {
        key = service->key;
        if (!dfs_id_is_zero(&service->reporter) && service->entry.report.period_ms != 0)
            forget(meta, &service->entry);
    }
}

const struct meta_task meta_services_task = {.step = services_step};
