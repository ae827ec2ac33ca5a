#include "apps/control/webhook.h"

#include "apps/common/status/alarms.h"
#include "apps/common/status/json.h"
#include "apps/control/post.h"
#include "apps/control/request.h"
#include "apps/control/view.h"
#include "core/base/mem.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define STATE_FILE "webhook.state"

#define ROUND_S 3
#define RETRY_MIN_NS (2 * DFS_SECONDS)
#define RETRY_MAX_NS (60 * DFS_SECONDS)
/* Each host waits so much longer than the one before it until a missing leader counts as a problem. */
#define OUTAGE_STAGGER_NS (15 * DFS_SECONDS)

#define FIRST_REMARK "This webhook now receives each new or ended problem of dfs status."
#define FAILURE_REMARK "An earlier message could not be delivered. Run dfs status to see all present problems."

struct webhook {
    const char *directory;
    pthread_t thread;
    sem_t wake;
    atomic_bool is_stopping;
    struct view view;
    uint32_t server; /* the metadata server to ask first */

    /* These are stored. */
    char url[DFS_WEBHOOK_BYTES_MAX + 1]; /* "": the setting is not set */
    uint64_t serial;                     /* of the ledger: counts the deliveries in the cluster */
    uint64_t greeted;                    /* the edition of the setting that has had its first message */
    struct dfs_alarms *problems;
    struct dfs_alarms *outage; /* this host's own report that there is no leader */

    /* From the leader's last reply. */
    uint64_t edition;
    bool is_sender;
    bool has_failed;
    dfs_time_ns silent_since; /* no leader has replied since then; 0: one has */

    /* The outcome of the last attempt, until the leader has it. */
    bool has_delivered;
    struct dfs_why failure;

    dfs_time_ns retry_at;
    dfs_duration_ns pause_ns; /* before that retry; 0: the last attempt has not failed */
};

/* The state -------------------------------------------------------------------------------------------------------- */

static json_t *ledger_json(const struct webhook *webhook)
{
    return json_pack("{s:o, s:o, s:o}", "serial", dfs_json_number(webhook->serial), "greeted",
                     dfs_json_number(webhook->greeted), "told", dfs_alarms_told(webhook->problems));
}

static void adopt_ledger(struct webhook *webhook, json_t *ledger)
{
    const uint64_t serial = (uint64_t)json_integer_value(json_object_get(ledger, "serial"));

    if (serial <= webhook->serial)
        return;
    webhook->serial = serial;
    webhook->greeted = (uint64_t)json_integer_value(json_object_get(ledger, "greeted"));
    dfs_alarms_adopt(webhook->problems, json_object_get(ledger, "told"));
}

static void load(struct webhook *webhook)
{
    json_auto_t *state = control_read_json(webhook->directory, STATE_FILE);
    const char *url = json_string_value(json_object_get(state, "url"));

    (void)snprintf(webhook->url, sizeof webhook->url, "%s", url != nullptr ? url : "");
    adopt_ledger(webhook, json_object_get(state, "ledger"));
    dfs_alarms_adopt(webhook->outage, json_object_get(state, "outage"));
}

/* A full disk must not stop the messages about it. Without the file, a restart can only cause a repetition. */
static void save(const struct webhook *webhook)
{
    struct dfs_why why;

    if (webhook->url[0] != '\0' || control_has(webhook->directory, STATE_FILE))
        (void)control_write_json(webhook->directory, STATE_FILE,
                                 json_pack("{s:s, s:o, s:o}", "url", webhook->url, "ledger", ledger_json(webhook),
                                           "outage", dfs_alarms_told(webhook->outage)),
                                 &why);
}

/* The leader ------------------------------------------------------------------------------------------------------- */

static void take_url(struct webhook *webhook, struct dfs_text url)
{
    (void)snprintf(webhook->url, sizeof webhook->url, "%.*s", (int)url.count, url.count > 0 ? url.at : "");
}

static bool take_settings(void *ctx, uint32_t number, const union dfs_any_message *reply)
{
    if (number == DFS_MSG_SETTINGS_DONE)
        take_url(ctx, reply->settings_done.webhook);
    return number == DFS_MSG_SETTINGS_DONE;
}

static bool take_turn(void *ctx, uint32_t number, const union dfs_any_message *reply)
{
    const struct dfs_m_webhook_done *done = &reply->webhook_done;
    struct webhook *webhook = ctx;

    if (number != DFS_MSG_WEBHOOK_DONE)
        return false;
    json_auto_t *ledger = json_loadb(done->ledger.at, done->ledger.count, 0, nullptr);

    adopt_ledger(webhook, ledger);
    take_url(webhook, done->url);
    if (done->edition != webhook->edition) { /* the new URL is tried at once */
        webhook->retry_at = 0;
        webhook->pause_ns = 0;
    }
    webhook->edition = done->edition;
    webhook->is_sender = done->is_sender != 0;
    webhook->has_failed = done->has_failed != 0;
    webhook->has_delivered = false;
    webhook->failure.text[0] = '\0';
    return true;
}

static bool take_health(void *ret_health, uint32_t number, const union dfs_any_message *reply)
{
    if (number == DFS_MSG_HEALTH_DONE)
        *(json_t **)ret_health = dfs_health_json(&reply->health_done);
    return number == DFS_MSG_HEALTH_DONE;
}

static bool ask_leader(struct webhook *webhook, uint32_t number, const void *body, control_take take, void *ctx)
{
    const struct dfs_addrs servers = view_metadata_servers(&webhook->view);

    for (uint32_t i = 0; i < servers.count && !atomic_load(&webhook->is_stopping); i++, webhook->server++)
        if (control_call_meta(&webhook->view.local, servers.at[webhook->server % servers.count], number, body, take,
                              ctx) == DFS_OK)
            return true;
    return false;
}

static bool ask_for_turn(struct webhook *webhook)
{
    json_auto_t *ledger = ledger_json(webhook);
    char *text = json_dumps(ledger, JSON_COMPACT);
    const struct dfs_m_webhook request = {.is_able = dfs_real_mono() >= webhook->retry_at,
                                          .serial = webhook->serial,
                                          .ledger =
                                              dfs_text_of(strlen(text) <= DFS_WEBHOOK_LEDGER_BYTES_MAX ? text : ""),
                                          .has_delivered = webhook->has_delivered,
                                          .failure = dfs_text_of(webhook->failure.text)};
    const bool has_leader = ask_leader(webhook, DFS_MSG_WEBHOOK, &request, take_turn, webhook);

    free(text);
    return has_leader;
}

/* Sending ---------------------------------------------------------------------------------------------------------- */

static bool has_problems(json_t *news)
{
    return json_array_size(json_object_get(news, "began")) + json_array_size(json_object_get(news, "ended")) > 0;
}

static bool deliver(struct webhook *webhook, struct dfs_alarms *alarms, json_t *news)
{
    const struct control_local *local = &webhook->view.local;
    struct dfs_why why;

    if (dfs_real_mono() < webhook->retry_at)
        return false;
    (void)json_object_update_new(
        news, json_pack("{s:o, s:s}", "cluster", dfs_json_id(&local->meta.cluster), "sender", local->name));
    const struct dfs_chat_message message = dfs_chat_message(webhook->url, news);

    webhook->has_delivered = post_message(webhook->url, &message, &webhook->is_stopping, &why);
    dfs_free(message.body);
    if (webhook->has_delivered) {
        dfs_alarms_note_sent(alarms, news);
        webhook->pause_ns = 0;
        return true;
    }
    webhook->pause_ns = dfs_time_min(dfs_time_max(2 * webhook->pause_ns, RETRY_MIN_NS), RETRY_MAX_NS);
    webhook->retry_at = dfs_time_add(dfs_real_mono(), webhook->pause_ns);
    dfs_why_set(&webhook->failure, "%.120s (from %s)", why.text, local->name);
    dfs_log(DFS_LOG_WARNING, "webhook", "a message was not delivered: %s (retrying in %llu s)", why.text,
            (unsigned long long)(webhook->pause_ns / DFS_SECONDS));
    return false;
}

/* Returns whether it has tried to deliver a message. */
static bool send_problems(struct webhook *webhook)
{
    const bool is_new = webhook->greeted != webhook->edition;
    json_auto_t *health = nullptr;

    if (!ask_leader(webhook, DFS_MSG_HEALTH, &(struct dfs_m_health){.is_extended = true}, take_health, &health))
        return false;
    if (is_new) /* a new URL has received no problem yet */
        dfs_alarms_adopt(webhook->problems, nullptr);
    dfs_alarms_observe(webhook->problems, health, dfs_real_mono());
    json_auto_t *news = dfs_alarms_news(webhook->problems, dfs_real_mono());

    if (is_new || webhook->has_failed)
        (void)json_object_set_new(news, "remark", json_string(is_new ? FIRST_REMARK : FAILURE_REMARK));
    else if (!has_problems(news))
        return false;
    if (json_is_true(json_object_get(health, "next_is_warning")))
        (void)json_object_set(news, "next", json_object_get(health, "next"));
    if (deliver(webhook, webhook->problems, news)) {
        webhook->greeted = webhook->edition;
        webhook->serial++;
    }
    return true;
}

/* Without a leader ------------------------------------------------------------------------------------------------- */

enum dfs_status request_on_outage(struct request *request, const struct control_outage_request *)
{
    if (!request_find_sender(request))
        return REQUEST_REFUSE(request, DFS_DENIED, "only control hosts may send this request");
    json_auto_t *state = control_read_json(request->local->directory, STATE_FILE);

    return REQUEST_REPLY(
        request, outage,
        &(struct control_outage_reply){.told = json_object_size(json_object_get(state, "outage")) > 0});
}

static bool has_peer_told_outage(const struct view *view)
{
    for (const struct control_host *host = view->hosts.at; host < view->hosts.at + view->hosts.count; host++) {
        const struct control_route route = control_route_to(&view->local, host);
        CONTROL_SCOPED(outage_reply) reply = {};

        if (control_serves(host) && !dfs_id_equal(&host->meta_node, &view->local.node) &&
            control_ask_outage(&route, nullptr, &reply, nullptr) == DFS_OK && reply.told)
            return true;
    }
    return false;
}

static bool must_tell_outage(const struct webhook *webhook)
{
    const int own = control_find_node(&webhook->view.hosts, &webhook->view.local.node);
    const dfs_duration_ns wait_ns = (dfs_duration_ns)(own > 0 ? own + 1 : 1) * OUTAGE_STAGGER_NS;
    json_auto_t *told = dfs_alarms_told(webhook->outage);

    if (webhook->silent_since == 0)
        return false;
    if (json_object_size(told) > 0) /* it has not ended */
        return true;
    return dfs_real_mono() - webhook->silent_since >= wait_ns && !has_peer_told_outage(&webhook->view);
}

static void send_outage(struct webhook *webhook)
{
    json_t *checks = json_array();
    json_auto_t *health = json_pack("{s:o, s:O}", "checks", checks, "problems", checks);

    if (must_tell_outage(webhook))
        (void)json_array_append_new(
            checks,
            json_pack("{s:s, s:s+, s:s, s:s}", "name", "NO_LEADER", "text", webhook->view.local.name,
                      " reaches no metadata leader; unless only that host is cut off, the cluster is down", "remedy",
                      "start the control hosts that are down, and dfs-meta on each; check the network between "
                      "them; run dfs status as root on a control host",
                      "severity", "critical"));
    dfs_alarms_observe(webhook->outage, health, dfs_real_mono());
    json_auto_t *news = dfs_alarms_news(webhook->outage, dfs_real_mono());

    if (has_problems(news))
        (void)deliver(webhook, webhook->outage, news);
}

/* The thread ------------------------------------------------------------------------------------------------------- */

static void run_round(struct webhook *webhook)
{
    /* A leader of the previous release knows only this request, and has no webhook. */
    if (webhook->url[0] == '\0')
        (void)ask_leader(webhook, DFS_MSG_SETTINGS, &(struct dfs_m_settings){}, take_settings, webhook);
    if (webhook->url[0] == '\0')
        return;
    const bool has_leader = ask_for_turn(webhook);

    if (has_leader)
        webhook->silent_since = 0;
    else if (webhook->silent_since == 0)
        webhook->silent_since = dfs_real_mono();
    if (webhook->url[0] == '\0') {
        dfs_alarms_adopt(webhook->outage, nullptr);
        return;
    }
    /* The leader gets the outcome at once, in case this host is the next to fail. */
    if (has_leader && webhook->is_sender && send_problems(webhook))
        (void)ask_for_turn(webhook);
    send_outage(webhook);
}

static void *run(void *ctx)
{
    struct webhook *webhook = ctx;
    struct timespec until;

    load(webhook);
    do {
        if (view_load(&webhook->view, webhook->directory)) {
            run_round(webhook);
            save(webhook);
        }
        (void)clock_gettime(CLOCK_MONOTONIC, &until);
        until.tv_sec += ROUND_S;
        (void)sem_clockwait(&webhook->wake, CLOCK_MONOTONIC, &until);
    } while (!atomic_load(&webhook->is_stopping));
    return nullptr;
}

struct webhook *webhook_start(const char *directory)
{
    struct webhook *webhook = dfs_alloc_zero(sizeof *webhook);

    webhook->directory = directory;
    webhook->problems = dfs_alarms_new();
    webhook->outage = dfs_alarms_new();
    (void)sem_init(&webhook->wake, 0, 0);
    const int error = pthread_create(&webhook->thread, nullptr, run, webhook);

    DFS_ASSERT(error == 0);
    return webhook;
}

void webhook_stop(struct webhook *webhook)
{
    atomic_store(&webhook->is_stopping, true);
    (void)sem_post(&webhook->wake);
    (void)pthread_join(webhook->thread, nullptr);
    (void)sem_destroy(&webhook->wake);
    dfs_alarms_free(webhook->problems);
    dfs_alarms_free(webhook->outage);
    dfs_free(webhook);
}
