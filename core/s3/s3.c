/* The entry point of the gateway: passes events and commands to its parts. */
#include "core/s3/s3.h"

#include "core/base/mem.h"
#include "core/s3/operations/janitor.h"
#include "core/s3/operations/probe.h"
#include "core/s3/operations/route.h"
#include "core/s3/operations/sweeper.h"
#include "core/s3/server/body.h"

#include <stdio.h>

#define PLAN_BLOCKS 4096 /* that each client caches, unless the host says otherwise */

uint64_t dfs_s3_buffer_min(const struct dfs_s3_limits *limits)
{
    return s3_buffers_min(limits);
}

struct dfs_s3 *dfs_s3_new(const struct dfs_s3_config *config, const struct dfs_env *env)
{
    struct dfs_s3 *s3 = dfs_alloc_zero(sizeof *s3);
    const struct dfs_s3_limits *limits = &config->limits;

    DFS_ASSERT(limits->small_bytes < limits->upload_min_bytes && limits->piece_bytes < limits->upload_min_bytes &&
               limits->upload_min_bytes <= limits->upload_bytes);
    s3->env = *env;
    s3->config = *config;
    if (config->client.plan_blocks == 0)
        s3->config.client.plan_blocks = PLAN_BLOCKS;
    env->rng->random(env->ctx, DFS_RNG_KEY, &s3->seed, sizeof s3->seed);
    env->rng->random(env->ctx, DFS_RNG_ID, &s3->run, sizeof s3->run);
    s3->hashes = s3_hashes_new();
    dfs_stall_init(&s3->stall, limits->silence_ns);
    dfs_client_clock_init(&s3->clock);
    s3_buffers_init(&s3->buffers, limits);
    s3_clients_init(&s3->clients, &s3->env, &s3->config.client);
    s3_accounts_init(&s3->accounts, &s3->clients, limits->accounts);
    s3_keys_init(&s3->keys, &s3->accounts, &s3->clock, limits->key_check_ns, s3->seed);
    s3->settings = s3_settings_new(s3);
    s3->sweeper = s3_sweeper_new(s3);
    s3->janitor = s3_janitor_new(s3);
    s3->probe = s3_probe_new(s3);
    dfs_map_init(&s3->exchanges_by_id, offsetof(struct s3_exchange, id), sizeof(uint64_t), 0);
    dfs_list_init(&s3->exchanges);
    dfs_list_init(&s3->streams);
    return s3;
}

void dfs_s3_free(struct dfs_s3 *s3)
{
    if (s3 == NULL)
        return;
    s3->clients.is_closing = true;
    s3_buffers_stop_granting(&s3->buffers);
    dfs_list_each(at, &s3->exchanges)
    {
        s3_exchange_free(dfs_container_of(at, struct s3_exchange, link));
    }
    s3_sweeper_free(s3->sweeper);
    s3_settings_free(s3->settings);
    s3_janitor_free(s3->janitor);
    s3_probe_free(s3->probe);
    s3_keys_close(&s3->keys);
    s3_accounts_close(&s3->accounts);
    s3_clients_close(&s3->clients);
    s3_buffers_close(&s3->buffers);
    dfs_map_close(&s3->exchanges_by_id);
    dfs_client_clock_close(&s3->clock);
    dfs_free(s3->digests);
    s3_hashes_free(s3->hashes);
    dfs_free(s3);
}

static struct s3_exchange *exchange_of(const struct dfs_s3 *s3, uint64_t id)
{
    struct s3_exchange *exchange = dfs_map_find(&s3->exchanges_by_id, &id);

    DFS_ASSERT(exchange != NULL);
    return exchange;
}

static void on_command(struct dfs_s3 *s3, uint64_t id, enum dfs_s3_command code, const void *argument)
{
    switch (code) {
    case DFS_S3_LOGIN:
        s3_client_tell(s3->accounts.own.client, DFS_CLIENT_SET_TOKEN, argument);
        s3_key_refresh(s3->keys.own);
        s3_janitor_start(s3->janitor);
        s3_sweeper_start(s3->sweeper);
        s3_probe_start(s3->probe);
        return;
    case DFS_S3_REPORT:
        s3_probe_report(s3->probe, argument);
        return;
    case DFS_S3_REQUEST:
        s3_route(s3_exchange_new(s3, id), argument);
        return;
    case DFS_S3_BODY:
        s3_body_on_bytes(exchange_of(s3, id), argument);
        return;
    case DFS_S3_BODY_END:
        s3_body_on_end(exchange_of(s3, id));
        return;
    case DFS_S3_SENT:
        s3_response_sent(exchange_of(s3, id), ((const struct dfs_s3_bytes *)argument)->count);
        return;
    case DFS_S3_CLOSE:
        s3_enter(exchange_of(s3, id), S3_IS_FAILED, "closed");
        s3_exchange_free(exchange_of(s3, id));
        return;
    }
    dfs_unreachable("unexpected command");
}

dfs_time_ns dfs_s3_step(struct dfs_s3 *s3, const struct dfs_event *event)
{
    if (dfs_stall_step(&s3->stall, event->mono) > s3->config.limits.key_check_ns)
        s3_keys_distrust(&s3->keys);
    s3->clock.now = event->mono - s3->stall.total_ns;
    s3->clock.wall = event->wall;
    s3_clients_on_event(&s3->clients, event);
    if (event->kind == DFS_EV_COMMAND)
        on_command(s3, event->command.id, (enum dfs_s3_command)event->command.code, event->command.argument);
    if (event->kind == DFS_EV_SOURCE)
        s3_body_on_hashed(s3, event->local.token);
    dfs_client_clock_fire(&s3->clock);
    s3_clients_run(&s3->clients);
    dfs_list_each(at, &s3->streams)
    {
        s3_body_advance(dfs_container_of(at, struct s3_exchange, body.link));
    }
    DFS_ASSERT(dfs_list_empty(&s3->clients.reports));
    s3->stall.deadline = dfs_time_min(dfs_time_add(dfs_heap_next(&s3->clock.timers), s3->stall.total_ns),
                                      s3_clients_deadline(&s3->clients));
    return s3->stall.deadline;
}

void dfs_s3_view(const struct dfs_s3 *s3, uint64_t id, struct dfs_s3_view *ret_view)
{
    const struct s3_exchange *exchange = exchange_of(s3, id);
    const struct s3_response *response = &exchange->response;
    const uint64_t unsent = response->status != 0 && !response->is_broken ? response->ready - response->sent : 0;

    *ret_view = (struct dfs_s3_view){.room = s3_body_room(exchange),
                                     .status = response->status,
                                     .fields = response->fields,
                                     .fields_count = response->status != 0 ? response->fields_count : 0,
                                     .length = response->length,
                                     .count = unsent,
                                     .is_broken = response->is_broken,
                                     .operation = exchange->operation,
                                     .account = exchange->account != NULL ? exchange->account->name : "",
                                     .error = s3_code_name(response->code),
                                     .request_id = exchange->request_id};
    if (unsent > 0 && response->is_spooled)
        ret_view->bytes = s3_spool_at(&exchange->spool, response->sent, unsent, &ret_view->count);
    else if (unsent > 0)
        ret_view->bytes = (const uint8_t *)response->text.at + response->sent;
    ret_view->is_complete = response->is_complete && !response->is_broken && ret_view->count == unsent;
}

const char *dfs_s3_trouble(const struct dfs_s3 *s3, bool *ret_is_final)
{
    const char *trouble = dfs_client_trouble(s3->accounts.own.client->machine);

    *ret_is_final = s3->keys.is_refused;
    if (s3->keys.own->is_known)
        return s3_probe_is_cut_off(s3->probe) ? "no metadata server responds; see dfs status" : NULL;
    return trouble != NULL && !s3->keys.is_refused ? trouble : s3->keys.trouble;
}

uint32_t dfs_s3_failed_settings(const struct dfs_s3 *s3)
{
    return s3_sweeper_failures(s3->sweeper);
}

struct dfs_s3_reporting dfs_s3_reporting(const struct dfs_s3 *s3)
{
    return s3_probe_reporting(s3->probe);
}

void dfs_s3_usage(const struct dfs_s3 *s3, struct dfs_s3_usage *ret_usage)
{
    *ret_usage = (struct dfs_s3_usage){.exchanges = (uint32_t)s3->exchanges_by_id.count,
                                       .calls = (uint32_t)s3->clients.calls.count,
                                       .cleanups = s3_janitor_jobs(s3->janitor) + s3_sweeper_jobs(s3->sweeper),
                                       .reserved_bytes = s3->buffers.reserved_bytes,
                                       .buffered_bytes = s3->buffers.pool.bytes_out};
}

void dfs_s3_metrics(const struct dfs_s3 *s3,
                    void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    const struct s3_counters *counters = &s3->counters;
    char name[96];

    emit(ctx, "dfs_s3_requests", "Requests in progress.", s3->exchanges_by_id.count);
    emit(ctx, "dfs_s3_access_keys", "Access keys in the cache.", s3->keys.by_id.count - 1);
    emit(ctx, "dfs_s3_cleanups", "Removals of multipart leftovers that are running or waiting.",
         s3_janitor_jobs(s3->janitor));
    emit(ctx, "dfs_s3_failed_settings", "Bucket settings that the last sweep could not apply.",
         s3_sweeper_failures(s3->sweeper));
    emit(ctx, "dfs_s3_expired_objects_total", "Objects that lifecycle rules have deleted.", counters->expired);
    emit(ctx, "dfs_s3_buffered_bytes", "Memory that holds bodies.", s3->buffers.pool.bytes_out);
    emit(ctx, "dfs_s3_reserved_bytes", "Memory that large transfers have reserved.", s3->buffers.reserved_bytes);
    emit(ctx, "dfs_s3_received_bytes_total", "Bytes of request bodies.", counters->received_bytes);
    emit(ctx, "dfs_s3_sent_bytes_total", "Bytes of response bodies.", counters->sent_bytes);
    emit(ctx, "dfs_s3_broken_responses_total", "Responses that were cut off by an error or a stalled reader.",
         counters->broken);
    for (enum s3_code code = S3_NOT_MODIFIED + 1; code < S3_CODE_COUNT; code++) {
        (void)snprintf(name, sizeof name, "dfs_s3_errors_total{code=\"%s\",status=\"%u\"}", s3_code_name(code),
                       s3_code_status(code));
        emit(ctx, name, "Requests that failed, by S3 error code.", counters->errors[code]);
    }
    for (uint32_t i = 0; s3_operation_name(i) != NULL; i++)
        dfs_times_emit(&counters->times[i], "dfs_s3_request_ms", s3_operation_name(i),
                       "Time from the head of a request to the status of its response, in ms.", emit, ctx);
}
