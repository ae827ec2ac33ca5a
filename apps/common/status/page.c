#include "apps/common/status/page.h"

#include "apps/common/status/agent.h"
#include "apps/common/status/history.h"
#include "apps/common/status/json.h"
#include "apps/common/status/services.h"
#include "apps/common/status/targets.h"
#include "apps/common/status/token.h"
#include "apps/common/status/versions.h"
#include "core/env/trouble.h"
#include "core/meta/status.h"

#include <string.h>
#include <sys/timerfd.h>
#include <unistd.h>

/* A failover, or a restart that waits for the other in-sync server, takes less. */
#define WAIT_OVERDUE_NS (30 * DFS_SECONDS)

/* Static, because a request that timed out may still be answered after the HTTP server has closed. */
static struct {
    void *const *machine;
    int timer;
    struct dfs_real_watch *watch;
    struct dfs_history history;
    const char *config_file;
    dfs_time_ns waits_since; /* 0: this server leads, or follows a leader */
} page;

void dfs_status_site_configure(const char *config_file)
{
    page.config_file = config_file;
}

static bool note_waiting(const struct dfs_meta *meta, char ret_words[DFS_STATUS_WAIT_BYTES])
{
    const bool is_waiting = dfs_meta_is_waiting(meta, ret_words);

    if (!is_waiting || page.waits_since == 0)
        page.waits_since = is_waiting ? dfs_real_mono() : 0;
    return is_waiting;
}

/* Of the metrics with labels, the page needs only the histograms. */
static void add_metric(void *ctx, const char *name, const char *help, uint64_t value)
{
    (void)help;
    if (strchr(name, '{') == NULL || strstr(name, "{operation=") != NULL)
        (void)json_object_set_new(ctx, name, dfs_json_number(value));
}

static json_t *metrics_json(const struct dfs_meta *meta)
{
    json_t *metrics = json_object();

    dfs_meta_metrics(meta, add_metric, metrics);
    return metrics;
}

static json_t *string_json(const char *string)
{
    const struct dfs_text text = dfs_text_of(string);

    return dfs_json_text(&text);
}

static uint64_t unwritable_bytes(const struct dfs_w_server *server)
{
    const bool is_unwritable = server->free_bytes == DFS_ROOM_NONE && server->capacity_bytes > server->own_bytes;

    return is_unwritable ? server->capacity_bytes - server->own_bytes : 0;
}

static json_t *server_json(const struct dfs_status_server *entry)
{
    const struct dfs_w_server *server = &entry->server;
    char address[DFS_HOST_TEXT_BYTES];

    (void)dfs_addr_text(&server->addr, address);
    return json_pack("{s:o, s:o, s:s, s:o, s:o, s:o, s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "node",
                     dfs_json_id(&server->node), "name", dfs_json_text(&server->name), "state",
                     dfs_node_state_name(server->state), "zone", dfs_json_text(&server->zone), "host",
                     string_json(entry->host), "path", string_json(entry->path), "device", string_json(entry->device),
                     "address", address, "capacity_bytes", dfs_json_number(server->capacity_bytes), "own_bytes",
                     dfs_json_number(server->own_bytes), "free_bytes",
                     dfs_json_number(server->free_bytes == DFS_ROOM_FULL ? 0 : server->free_bytes), "unwritable_bytes",
                     dfs_json_number(unwritable_bytes(server)), "blocks", dfs_json_number(server->blocks), "gone_ms",
                     dfs_json_number(server->gone_ms), "version", dfs_version_json(entry->release), "overhead_bytes",
                     dfs_json_number(entry->overhead_bytes));
}

static json_t *limit_json(uint64_t limit)
{
    return limit > INT64_MAX ? json_null() : dfs_json_number(limit);
}

static json_t *quota_json(const struct dfs_status_quota *entry)
{
    const struct dfs_w_quota *quota = &entry->quota;

    return json_pack("{s:s, s:o, s:o, s:o, s:o, s:o, s:o}", "kind", quota->is_account != 0 ? "account" : "directory",
                     "name", dfs_json_text(&quota->name), "bytes", dfs_json_number(quota->bytes), "bytes_max",
                     limit_json(quota->bytes_max), "files", dfs_json_number(quota->files), "files_max",
                     limit_json(quota->files_max), "percent", dfs_json_number(entry->percent));
}

/* As dfs status --json. */
static json_t *health_json(const struct dfs_meta_status *status)
{
    json_t *health = dfs_health_json(&status->health);
    json_t *services = json_array();

    for (uint32_t i = 0; i < status->services_count; i++)
        (void)json_array_append_new(services, dfs_service_json(&status->services[i]));
    (void)json_object_set_new(health, "services", services);
    return health;
}

static json_t *lists_json(const struct dfs_meta_status *status)
{
    json_t *servers = json_array();
    json_t *quotas = json_array();
    json_t *sessions = json_array();

    for (uint32_t i = 0; i < status->servers_count; i++)
        (void)json_array_append_new(servers, server_json(&status->servers[i]));
    for (uint32_t i = 0; i < status->quotas_count; i++)
        (void)json_array_append_new(quotas, quota_json(&status->quotas[i]));
    for (uint32_t i = 0; i < status->sessions_count; i++)
        (void)json_array_append_new(sessions, dfs_session_json(&status->sessions[i]));
    return json_pack("{s:o, s:o, s:o, s:o, s:o}", "servers", servers, "quotas", quotas, "quotas_total",
                     dfs_json_number(status->quotas_total), "sessions", sessions, "sessions_total",
                     dfs_json_number(status->sessions_total));
}

static json_t *waiting_json(const struct dfs_meta *meta)
{
    char words[DFS_STATUS_WAIT_BYTES];

    if (!note_waiting(meta, words))
        return json_null();
    const dfs_duration_ns waited = dfs_real_mono() - page.waits_since;

    return json_pack("{s:o, s:o, s:b}", "text", string_json(words), "for_ms",
                     dfs_json_number(waited / DFS_MILLISECONDS), "overdue", waited >= WAIT_OVERDUE_NS);
}

/* A rejected token gets the public page and the reason, so that an open page outlives its token. */
static json_t *page_json(const struct dfs_meta *meta, const char *token)
{
    const enum dfs_status access = token[0] != '\0' ? dfs_page_token_check(meta, token) : DFS_TOKEN_MISSING;
    struct dfs_meta_status *status = dfs_meta_status_new(meta, access != DFS_OK);
    json_t *json = json_pack(
        "{s:o, s:o, s:s, s:s, s:s, s:o, s:o, s:o, s:o}", "cluster", dfs_json_id(&dfs_meta_config_of(meta)->cluster),
        "name", string_json(status->name), "version", DFS_VERSION, "role", status->role, "access",
        dfs_status_name(access), "now_ms", dfs_json_number(dfs_real_wall() / DFS_MILLISECONDS), "status",
        status->is_leader ? health_json(status) : dfs_control_json(&status->health), "metrics", metrics_json(meta),
        "history", dfs_history_json(&page.history, dfs_real_mono() / DFS_MILLISECONDS));

    if (status->is_leader)
        (void)json_object_update_new(json, lists_json(status));
    (void)json_object_set_new(json, "waiting", waiting_json(meta));
    /* Findings may name local files. But only a leader can check a token, and they matter most without one. */
    if (page.config_file != NULL && (access == DFS_OK || page.waits_since != 0))
        (void)json_object_set_new(json, "agent_findings", dfs_agent_findings_json(page.config_file));
    dfs_meta_status_free(status);
    return json;
}

static int append(const char *bytes, size_t count, void *text)
{
    dfs_conf_text_add(text, "%.*s", (int)count, bytes);
    return 0;
}

static void reply(struct dfs_ask *ask, json_t *take_json, const char *otherwise)
{
    struct dfs_conf_text text = {0};

    if (take_json == NULL) {
        dfs_conf_text_add(&text, "503 %s\n", otherwise);
    } else {
        dfs_conf_text_add(&text, "200 ");
        (void)json_dump_callback(take_json, append, &text, JSON_COMPACT | JSON_REAL_PRECISION(4));
        json_decref(take_json);
    }
    dfs_ask_done(ask, &text);
}

static void answer(void *ctx, struct dfs_ask *ask, const char *token)
{
    (void)ctx;
    reply(ask, *page.machine != NULL ? page_json(*page.machine, token) : NULL, "stopping");
}

/* After an error, Prometheus keeps its last list. */
static void answer_targets(void *ctx, struct dfs_ask *ask, const char *local_address)
{
    (void)ctx;
    reply(ask, *page.machine != NULL ? dfs_targets_json(*page.machine, local_address) : NULL,
          "this metadata server is starting or stopping; retry, or ask another one");
}

static void sample(void *ctx)
{
    char words[DFS_STATUS_WAIT_BYTES];
    uint64_t times;

    (void)ctx;
    if (read(page.timer, &times, sizeof times) != (ssize_t)sizeof times || *page.machine == NULL)
        return;
    json_t *metrics = metrics_json(*page.machine);

    (void)note_waiting(*page.machine, words);
    dfs_history_add(&page.history, dfs_real_mono() / DFS_MILLISECONDS, metrics);
    json_decref(metrics);
}

/* Without a timer, the page only lacks its charts. */
static void open_site(struct dfs_real *real, void *const *machine)
{
    const struct itimerspec times = {.it_value.tv_sec = 1, .it_interval.tv_sec = DFS_HISTORY_EVERY_S};

    page.machine = machine;
    page.timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    if (page.timer >= 0 && timerfd_settime(page.timer, 0, &times, NULL) == 0)
        page.watch = dfs_real_watch(real, page.timer, sample, NULL);
}

static void close_site(void)
{
    dfs_real_unwatch(page.watch);
    page.watch = NULL;
    if (page.timer >= 0)
        (void)close(page.timer);
}

static const struct dfs_http_route routes[] = {
    {.path = "/", .type = "text/html; charset=utf-8", .text = dfs_page_html},
    {.path = "/page.css", .type = "text/css; charset=utf-8", .text = dfs_page_css},
    {.path = "/page.js", .type = "text/javascript; charset=utf-8", .text = dfs_page_js},
    {.path = "/icon.svg",
     .type = "image/svg+xml",
     .text = "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'>"
             "<path fill='#2f6fde' d='M1 1h14v4H1zM1 6h14v4H1zM1 11h14v4H1z'/></svg>"},
    {.path = "/status.json", .type = "application/json", .answer = answer},
    {.path = "/targets", .type = "application/json", .answer = answer_targets, .is_shared = true},
    {.path = NULL},
};

const struct dfs_http_site dfs_status_site = {.routes = routes, .open = open_site, .close = close_site};
