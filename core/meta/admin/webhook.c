#include "core/meta/admin/webhook.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/access/audit.h"
#include "core/meta/admit/admit.h"
#include "core/meta/failover/servers.h"
#include "core/meta/journal/lead.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/settings.h"
#include "core/meta/server/reply.h"
#include "core/meta/sessions/session.h"

#include <stdio.h>
#include <string.h>

/* The client has parsed the URL. Here it only has to be one word. */
static bool is_word(struct dfs_text text)
{
    for (uint32_t i = 0; i < text.count; i++)
        if (text.at[i] <= ' ' || text.at[i] > '~')
            return false;
    return text.count > 0;
}

struct meta_result meta_webhook_set(struct dfs_meta *meta, const struct meta_request *request,
                                    const struct dfs_m_set_setting *body)
{
    struct meta_webhook *webhook = &meta->settings->webhook;
    struct dfs_w_value values[DFS_META_SETTING_COUNT];
    struct meta_r_settings record = meta_settings_record(meta->settings, values);
    const bool is_set = body->is_set != 0;

    if (is_set && (!is_word(body->text) || body->text.count > DFS_WEBHOOK_BYTES_MAX))
        return meta_status(DFS_REFUSED, "invalid " DFS_WEBHOOK ": expected a URL");
    if (is_set && meta->records->least_reader < META_FORMAT)
        return meta_status(DFS_REFUSED, "an older metadata server would lose this setting; upgrade all of them first");
    record.webhook = is_set ? body->text : dfs_text_of("");
    record.webhook_edition = is_set ? dfs_max(meta->wall / DFS_MILLISECONDS, webhook->edition + 1) : 0;
    meta_append_group(meta);
    meta_append(meta, META_RECORD_SETTINGS, &record);
    webhook->heard_at = meta->fair;
    webhook->failure[0] = '\0';
    meta_audit(meta, request->peer, is_set ? "setting changed" : "setting unset", DFS_WEBHOOK, strlen(DFS_WEBHOOK));
    return (struct meta_result){.is_applied = true};
}

static void take_report(struct meta_webhook *webhook, const struct dfs_m_webhook *report)
{
    if (report->has_delivered != 0)
        webhook->failure[0] = '\0';
    else if (report->failure.count > 0)
        (void)snprintf(webhook->failure, sizeof webhook->failure, "%.*s", (int)report->failure.count,
                       report->failure.at);
    if (report->serial <= webhook->serial || report->ledger.count == 0)
        return;
    dfs_free(webhook->ledger);
    webhook->ledger = memcpy(dfs_alloc_zero(report->ledger.count + 1u), report->ledger.at, report->ledger.count);
    webhook->serial = report->serial;
}

/* Returns whether the agent has the lease now. */
static bool lease(struct meta_webhook *webhook, const struct dfs_id *agent, bool is_able, dfs_time_ns now)
{
    if (now < webhook->lease_until && !dfs_id_equal(agent, &webhook->sender))
        return false;
    webhook->sender = *agent;
    webhook->lease_until = is_able ? now + META_WEBHOOK_LEASE_NS : 0;
    return is_able;
}

struct meta_result meta_on_webhook(struct dfs_meta *meta, struct meta_request *request,
                                   const struct dfs_m_webhook *body)
{
    struct meta_webhook *webhook = &meta->settings->webhook;

    webhook->heard_at = meta->fair;
    take_report(webhook, body);
    const struct dfs_m_webhook_done done = {
        .url = dfs_text_of(webhook->url),
        .edition = webhook->edition,
        .is_sender = lease(webhook, &request->peer->link.peer.node, body->is_able != 0, meta->fair),
        .has_failed = webhook->failure[0] != '\0',
        .serial = webhook->serial,
        .ledger = dfs_text_of(webhook->serial > body->serial ? webhook->ledger : "")};

    /* Like HEALTH_2, it is answered even while the journal hangs. */
    if (meta_lead_is_cut_off(meta->lead) || meta->servers->is_engine_full)
        dfs_link_send(&request->peer->link, request->id, DFS_MSG_WEBHOOK_DONE, &done);
    else
        meta_send(meta, request->peer, request->id, DFS_MSG_WEBHOOK_DONE, &done);
    return META_ANSWERED;
}

void meta_check_webhook(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const struct meta_webhook *webhook = &meta->settings->webhook;

    if (webhook->url[0] == '\0')
        return;
    if (meta->fair - dfs_time_max(webhook->heard_at, meta->clients->begun_at) > META_WEBHOOK_LEASE_NS)
        meta_say(saying, META_CHECK_WEBHOOK_FAILED, NULL,
                 "no problem is sent to the webhook: no dfs-control is running");
    else if (webhook->failure[0] != '\0')
        meta_say(saying, META_CHECK_WEBHOOK_FAILED, NULL, "the webhook gets no messages: %s", webhook->failure);
}
