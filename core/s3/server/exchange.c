#include "core/s3/server/exchange.h"

#include "core/base/hex.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/s3/format/xml.h"
#include "core/s3/rules/cross_origin.h"

#include <stdio.h>

#define KEEPALIVES_PER_SILENCE 3

static void stop(struct s3_exchange *exchange)
{
    s3_call_cancel(&exchange->call);
    s3_digest_cancel(&exchange->digest);
    if (exchange->work != NULL && exchange->work->stop != NULL)
        exchange->work->stop(exchange);
    exchange->body.is_open = false;
    dfs_list_remove(&exchange->body.link);
    dfs_client_timer_stop(&exchange->silence);
    dfs_client_timer_stop(&exchange->keepalive);
    s3_spool_close(&exchange->spool);
    s3_key_leave(&exchange->key);
    s3_reader_cancel(&exchange->reader);
    s3_author_leave(&exchange->author);
}

static void break_response(struct s3_exchange *exchange)
{
    stop(exchange);
    exchange->s3->counters.broken += !exchange->response.is_broken;
    exchange->response.is_broken = true;
    s3_wake(exchange, false);
}

static void on_silence(struct client_timer *timer)
{
    struct s3_exchange *exchange = dfs_container_of(timer, struct s3_exchange, silence);

    s3_enter(exchange, S3_IS_FAILED, "timeout");
    if (exchange->response.status != 0) {
        DFS_MARK(&exchange->s3->env, S3_RESPONSE_TIMED_OUT);
        break_response(exchange);
    } else if (s3_spool_is_waiting(&exchange->spool)) {
        DFS_MARK(&exchange->s3->env, S3_BUFFER_TIMED_OUT);
        s3_fail(exchange, s3_error(S3_SLOW_DOWN, "The gateway's buffers are in use; send fewer uploads at a time."));
    } else {
        DFS_MARK(&exchange->s3->env, S3_BODY_TIMED_OUT);
        s3_fail_code(exchange, S3_REQUEST_TIMEOUT);
    }
}

static void on_keepalive(struct client_timer *timer);

struct s3_exchange *s3_exchange_new(struct dfs_s3 *s3, uint64_t id)
{
    struct s3_exchange *exchange = dfs_alloc_zero(sizeof *exchange);
    uint8_t request_id[sizeof(uint64_t)];

    exchange->id = id;
    exchange->s3 = s3;
    exchange->began_at = s3->clock.now;
    exchange->operation = "";
    dfs_store_be64(request_id, s3->run + id);
    dfs_hex_encode(request_id, sizeof request_id, exchange->request_id);
    dfs_list_init(&exchange->body.link);
    dfs_client_timer_init(&exchange->silence, &s3->clock, on_silence);
    dfs_client_timer_init(&exchange->keepalive, &s3->clock, on_keepalive);
    dfs_map_insert(&s3->exchanges_by_id, exchange);
    dfs_list_push(&s3->exchanges, &exchange->link);
    s3_enter(exchange, S3_IS_AUTHENTICATING, "request");
    return exchange;
}

void s3_exchange_free(struct s3_exchange *exchange)
{
    stop(exchange);
    if (exchange->work != NULL && exchange->work->release != NULL)
        exchange->work->release(exchange);
    if (exchange->account != NULL)
        s3_account_leave(exchange->account);
    (void)dfs_map_remove(&exchange->s3->exchanges_by_id, &exchange->id);
    dfs_list_remove(&exchange->link);
    s3_setting_assign(&exchange->cors, NULL);
    s3_setting_assign(&exchange->policy, NULL);
    dfs_free(exchange->work);
    dfs_free(exchange->response.fields);
    s3_text_close(&exchange->response.header);
    s3_text_close(&exchange->response.text);
    s3_object_close(&exchange->found.object);
    s3_object_close(&exchange->target.object);
    s3_payload_close(&exchange->body.payload);
    s3_form_free(exchange->body.form);
    s3_text_close(&exchange->body.early);
    s3_head_close(&exchange->head);
    dfs_wipe(&exchange->chain, sizeof exchange->chain);
    dfs_free(exchange);
}

void *s3_work_new(struct s3_exchange *exchange, size_t bytes, struct s3_work work)
{
    DFS_ASSERT(exchange->work == NULL && bytes >= sizeof work);
    exchange->work = dfs_alloc_zero(bytes);
    *exchange->work = work;
    return exchange->work;
}

const char *s3_field(const struct s3_exchange *exchange, const char *name)
{
    return s3_head_field(&exchange->head, name);
}

const char *s3_parameter(const struct s3_exchange *exchange, const char *name)
{
    return s3_head_parameter(&exchange->head, name);
}

static struct s3_key *acting_key(const struct s3_exchange *exchange)
{
    return exchange->policy != NULL ? exchange->author.user.key : exchange->key.key;
}

const char *s3_root(const struct s3_exchange *exchange)
{
    return acting_key(exchange)->root;
}

bool s3_is_head(const struct s3_exchange *exchange)
{
    return strcmp(exchange->head.method, "HEAD") == 0;
}

void s3_add_url(const struct s3_exchange *exchange, struct s3_text *url)
{
    const char *forwarded = s3_field(exchange, "x-forwarded-proto");
    const char *host = s3_field(exchange, "host");
    const bool is_https =
        forwarded != NULL ? s3_starts_ignoring_case(forwarded, "https") : exchange->s3->config.is_https;

    if (host != NULL)
        s3_text_format(url, "%s://%s", is_https ? "https" : "http", host);
    s3_text_add(url, exchange->head.raw_path);
}

static void on_answered(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_exchange *exchange = dfs_container_of(call, struct s3_exchange, call);

    exchange->answered(exchange, result);
}

void s3_ask(struct s3_exchange *exchange, enum dfs_client_command code, const void *argument, s3_answered answered)
{
    DFS_ASSERT(!exchange->response.is_complete && !exchange->response.is_broken);
    if (code == DFS_CLIENT_PUT)
        s3_enter(exchange, exchange->body.is_open ? S3_IS_STREAMING : S3_IS_STORING, "ready");
    else
        s3_enter(exchange, code == DFS_CLIENT_CLONE ? S3_IS_CLONING : S3_IS_ASKING, "ready");
    exchange->answered = answered;
    exchange->call.spool = &exchange->spool;
    s3_call_start(exchange->account->client, &exchange->call, code, argument, on_answered);
}

void s3_wake(struct s3_exchange *exchange, bool waits_for_peer)
{
    const struct dfs_s3 *s3 = exchange->s3;

    if (waits_for_peer)
        dfs_client_timer_set_after(&exchange->silence, exchange->response.status != 0 ? s3->config.limits.unread_ns
                                                                                      : s3->config.limits.silence_ns);
    else
        dfs_client_timer_stop(&exchange->silence);
    s3->env.local->answer(s3->env.ctx, exchange->id, NULL);
}

/* The response ----------------------------------------------------------------------------------------------------- */

void s3_add_field(struct s3_exchange *exchange, const char *name, const char *value)
{
    struct s3_response *response = &exchange->response;

    DFS_ASSERT(s3_field_name_is_valid(name) && s3_field_value_is_valid(value));
    if (response->status != 0)
        return; /* s3_keep_alive has sent the header */
    s3_text_add_bytes(&response->header, name, strlen(name) + 1);
    s3_text_add_bytes(&response->header, value, strlen(value) + 1);
    response->fields_count++;
}

void s3_add_number_field(struct s3_exchange *exchange, const char *name, uint64_t value)
{
    char digits[24];

    (void)snprintf(digits, sizeof digits, "%llu", (unsigned long long)value);
    s3_add_field(exchange, name, digits);
}

void s3_add_version_fields(struct s3_exchange *exchange, const char *name, uint64_t code)
{
    char id[DFS_OBJECT_ID_BYTES];

    if (code != 0)
        s3_add_field(exchange, name, dfs_object_id_print(code, id));
    if ((code & DFS_OBJECT_MARKER) != 0)
        s3_add_field(exchange, "x-amz-delete-marker", "true");
}

void s3_add_checksum_fields(struct s3_exchange *exchange, const struct s3_checksum *checksum)
{
    char text[S3_CHECKSUM_BYTES];

    if (checksum->algorithm == S3_NO_ALGORITHM)
        return;
    s3_checksum_print(checksum, text);
    s3_add_field(exchange, s3_algorithm_field(checksum->algorithm), text);
    s3_add_field(exchange, "x-amz-checksum-type", checksum->parts > 0 ? "COMPOSITE" : "FULL_OBJECT");
}

static void send_header(struct s3_exchange *exchange, uint16_t status, uint64_t length)
{
    struct s3_response *response = &exchange->response;

    DFS_ASSERT(response->status == 0);
    s3_add_field(exchange, "x-amz-request-id", exchange->request_id);
    response->fields_count += s3_add_cors_fields(
        &(struct s3_cors_request){&exchange->head, exchange->cors, exchange->s3->config.cors_origins},
        &response->header);
    response->status = status;
    response->length = length;
    response->fields = dfs_alloc_zero_array(response->fields_count, sizeof *response->fields);
    const char *at = response->header.at;

    for (size_t i = 0; i < response->fields_count; i++) {
        response->fields[i] = (struct dfs_s3_field){at, at + strlen(at) + 1};
        at = response->fields[i].value + strlen(response->fields[i].value) + 1;
    }
    dfs_times_add(&exchange->s3->counters.times[exchange->operation_index],
                  exchange->s3->clock.now - exchange->began_at);
}

/* The text is the whole body. */
static void finish(struct s3_exchange *exchange, uint16_t status)
{
    struct s3_response *response = &exchange->response;

    if (response->status == 0 && response->text.count > 0)
        s3_add_field(exchange, "Content-Type", response->is_json ? "application/json" : "application/xml");
    if (response->status == 0)
        send_header(exchange, status, response->text.count);
    dfs_client_timer_stop(&exchange->keepalive);
    response->ready = s3_is_head(exchange) ? 0 : response->text.count;
    response->is_complete = true;
    s3_enter(exchange, S3_IS_DONE, "ready");
    s3_wake(exchange, response->ready > response->sent);
}

void s3_respond(struct s3_exchange *exchange, uint16_t status)
{
    finish(exchange, status);
}

static struct s3_text *begin_document(struct s3_exchange *exchange)
{
    if (exchange->response.text.count == 0)
        s3_text_add(&exchange->response.text, S3_XML_DECLARATION);
    return &exchange->response.text;
}

struct s3_text *s3_begin_xml(struct s3_exchange *exchange, const char *root)
{
    s3_text_format(begin_document(exchange), "<%s " S3_XML_NAMESPACE ">", root);
    return &exchange->response.text;
}

void s3_respond_xml(struct s3_exchange *exchange, const char *root)
{
    s3_text_format(&exchange->response.text, "</%s>", root);
    finish(exchange, 200);
}

void s3_respond_spooled(struct s3_exchange *exchange, uint16_t status, uint64_t length)
{
    struct s3_response *response = &exchange->response;

    send_header(exchange, status, length);
    response->is_spooled = true;
    response->is_complete =
        s3_is_head(exchange) || status == s3_code_status(S3_NOT_MODIFIED) || response->ready == length;
    s3_enter(exchange, response->is_complete ? S3_IS_DONE : S3_IS_SENDING, "ready");
    s3_wake(exchange, response->ready > 0);
}

static void on_keepalive(struct client_timer *timer)
{
    struct s3_exchange *exchange = dfs_container_of(timer, struct s3_exchange, keepalive);
    struct s3_response *response = &exchange->response;
    const bool is_unread = response->ready > response->sent;

    if (response->status == 0) {
        DFS_MARK(&exchange->s3->env, S3_KEPT_ALIVE);
        s3_add_field(exchange, "Content-Type", "application/xml");
        send_header(exchange, 200, DFS_SIZE_UNKNOWN);
    }
    s3_keep_alive(exchange);
    if (is_unread)
        return;
    s3_text_add(begin_document(exchange), " ");
    response->ready = response->text.count;
    s3_wake(exchange, true);
}

void s3_keep_alive(struct s3_exchange *exchange)
{
    dfs_client_timer_set_after(&exchange->keepalive, exchange->s3->config.limits.silence_ns / KEEPALIVES_PER_SILENCE);
}

void s3_response_sent(struct s3_exchange *exchange, size_t count)
{
    struct s3_response *response = &exchange->response;

    if (response->is_broken || count == 0)
        return;
    DFS_ASSERT(count <= response->ready - response->sent);
    response->sent += count;
    exchange->s3->counters.sent_bytes += count;
    if (response->ready == response->sent)
        dfs_client_timer_stop(&exchange->silence);
    else if (s3_spool_has_progressed(&exchange->spool, response->sent - count, response->sent))
        dfs_client_timer_set_after(&exchange->silence, exchange->s3->config.limits.unread_ns);
    if (response->is_spooled)
        exchange->work->sent(exchange);
}

/* Errors ----------------------------------------------------------------------------------------------------------- */

void s3_fail(struct s3_exchange *exchange, struct s3_error error)
{
    struct s3_response *response = &exchange->response;

    DFS_ASSERT(error.code != S3_OK);
    if (response->is_complete || response->is_broken)
        return;
    s3_enter(exchange, S3_IS_FAILED, "error");
    response->code = error.code;
    exchange->s3->counters.errors[error.code]++;
    if (response->is_spooled) {
        break_response(exchange);
        return;
    }
    stop(exchange);
    s3_text_cut(&response->text, response->ready);
    struct s3_text *xml = begin_document(exchange);

    s3_text_add(xml, "<Error>");
    s3_text_element(xml, "Code", s3_code_name(error.code));
    s3_text_element(xml, "Message", s3_error_message(error));
    s3_text_element(xml, "Resource", exchange->head.path);
    s3_text_element(xml, "RequestId", exchange->request_id);
    s3_text_add(xml, "</Error>");
    if (error.code == S3_NO_KEY && (exchange->found.version & DFS_OBJECT_MARKER) == 0)
        s3_add_field(exchange, "x-amz-delete-marker", "false");
    finish(exchange, s3_code_status(error.code));
}

void s3_fail_code(struct s3_exchange *exchange, enum s3_code code)
{
    s3_fail(exchange, s3_error(code, NULL));
}

bool s3_failed(struct s3_exchange *exchange, struct s3_error error)
{
    if (error.code != S3_OK)
        s3_fail(exchange, error);
    return error.code != S3_OK;
}

static enum s3_code code_of(enum dfs_status status)
{
    static const enum s3_code codes[DFS_STATUS_COUNT] = {
        [DFS_NOT_FOUND] = S3_NO_KEY,
        [DFS_EXISTS] = S3_PRECONDITION_FAILED,
        [DFS_PRECONDITION_FAILED] = S3_PRECONDITION_FAILED,
        [DFS_NOT_A_FOLDER] = S3_INVALID_ARGUMENT,
        [DFS_BAD_REQUEST] = S3_INVALID_REQUEST,
        [DFS_DENIED] = S3_ACCESS_DENIED,
        [DFS_READ_ONLY] = S3_ACCESS_DENIED,
        [DFS_QUOTA_EXCEEDED] = S3_QUOTA_EXCEEDED,
        [DFS_NO_SPACE] = S3_STORAGE_FULL,
        [DFS_TOO_LARGE] = S3_TOO_LARGE,
        [DFS_NOT_EMPTY] = S3_BUCKET_NOT_EMPTY,
        [DFS_NOT_ENOUGH_NODES] = S3_SLOW_DOWN,
        [DFS_RATE_LIMITED] = S3_SLOW_DOWN,
        [DFS_REFUSED] = S3_SLOW_DOWN,
        [DFS_BLOCK_LOST] = S3_SLOW_DOWN,
        [DFS_UPLOAD_LOST] = S3_SLOW_DOWN,
        [DFS_LEASE_EXPIRED] = S3_SLOW_DOWN,
    };

    if (dfs_client_is_outage(status) || dfs_client_is_about_token(status))
        return S3_SLOW_DOWN;
    return codes[status] != S3_OK ? codes[status] : S3_INTERNAL;
}

struct s3_error s3_error_of(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    DFS_ASSERT(result->status != DFS_OK);
    s3_key_note_status(acting_key(exchange), exchange->account, result->status);
    /* The cluster's words name its paths and hosts, which are not for the public. */
    return s3_error(result->may_be_committed ? S3_INTERNAL : code_of(result->status),
                    exchange->signature.kind != S3_UNSIGNED && exchange->policy == NULL && result->words[0] != '\0'
                        ? result->words
                        : NULL);
}

struct s3_error s3_error_of_change(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct s3_error error = s3_error_of(exchange, result);

    return error.code == S3_SLOW_DOWN ? s3_error(S3_INTERNAL, error.message) : error;
}

void s3_interrupt(struct s3_exchange *exchange, struct s3_error error)
{
    const bool may_change = exchange->account != NULL && !exchange->body.is_open && !s3_is_head(exchange) &&
                            strcmp(exchange->head.method, "GET") != 0;

    s3_fail(exchange, may_change ? s3_error(S3_INTERNAL, s3_error_message(error)) : error);
}
