#include "core/s3/server/body.h"

#include "core/base/minmax.h"
#include "core/s3/server/hasher.h"

#define FRAMING_ROOM 4096 /* after the last byte, for the end of aws-chunked or of a form */

bool s3_body_prepare(struct s3_exchange *exchange, const struct s3_payload_rules *rules)
{
    const struct s3_chain *chain = exchange->signature.kind == S3_HEADER_V4 ? &exchange->chain : NULL;

    return !s3_failed(exchange,
                      s3_payload_init(&exchange->body.payload, &exchange->head, exchange->s3->hashes, chain, rules));
}

static uint64_t length_max(const struct s3_exchange *exchange)
{
    return dfs_min(exchange->body.payload.length, exchange->body.payload.bytes_max);
}

/* Includes the bytes that a form's decoder may still turn into content. */
static uint64_t filled_bytes(const struct s3_request_body *body)
{
    return body->payload.count + (body->form != NULL ? s3_form_held_bytes(body->form) : 0);
}

static bool awaits_fields(const struct s3_request_body *body)
{
    return body->form != NULL && !body->form->has_file;
}

size_t s3_body_room(const struct s3_exchange *exchange)
{
    if (!exchange->body.is_open)
        return 0;
    if (awaits_fields(&exchange->body))
        return exchange->s3->config.limits.piece_bytes;
    if (s3_spool_end(&exchange->spool) >= length_max(exchange)) /* further content is an error, and is not stored */
        return length_max(exchange) - exchange->body.payload.count + FRAMING_ROOM;
    return s3_spool_end(&exchange->spool) - filled_bytes(&exchange->body);
}

bool s3_body_is_full(const struct s3_exchange *exchange)
{
    return dfs_list_linked(&exchange->body.link) && s3_body_room(exchange) == 0;
}

static void on_granted(struct s3_spool *spool)
{
    s3_wake(dfs_container_of(spool, struct s3_exchange, spool), true);
}

static void swap(struct s3_hash *a, struct s3_hash *b)
{
    const struct s3_hash kept = *a;

    *a = *b;
    *b = kept;
}

/* Lends the payload's hashes to the hasher, or takes them back. Signed chunks need their SHA-256 as they arrive. */
static void swap_hashes(struct s3_payload *payload, struct s3_hasher *hasher)
{
    swap(&payload->md5_hash, &hasher->md5);
    swap(&payload->checksum_hash, &hasher->checksum);
    if (!payload->is_signed)
        swap(&payload->sha256_hash, &hasher->sha256);
}

/* Continues once the hasher has caught up. */
static void verify(struct s3_exchange *exchange)
{
    struct s3_request_body *body = &exchange->body;
    struct s3_hasher *hasher = exchange->spool.hasher;

    if (hasher != NULL) {
        s3_hasher_advance(hasher, &exchange->s3->env, body->payload.count, true);
        body->awaits_hashes = hasher->offset < body->payload.count;
        if (body->awaits_hashes)
            return;
        swap_hashes(&body->payload, hasher);
    }
    if (!s3_failed(exchange, s3_payload_end(&body->payload)))
        body->then(exchange);
}

void s3_body_stop(struct s3_exchange *exchange)
{
    exchange->body.is_open = exchange->body.awaits_hashes = false;
    dfs_list_remove(&exchange->body.link);
    s3_spool_stop_waiting(&exchange->spool);
    dfs_client_timer_stop(&exchange->silence);
}

static void end(struct s3_exchange *exchange)
{
    s3_body_stop(exchange);
    if (exchange->body.form == NULL || !s3_failed(exchange, s3_form_end(exchange->body.form)))
        verify(exchange);
}

static void hash_more(struct s3_exchange *exchange)
{
    struct s3_hasher *hasher = exchange->spool.hasher;
    const uint64_t count = exchange->body.payload.count;

    if (hasher != NULL)
        s3_hasher_advance(hasher, &exchange->s3->env, count - count % hasher->piece_bytes, s3_body_is_full(exchange));
}

static void grow(struct s3_exchange *exchange, bool is_storing)
{
    struct s3_spool *spool = &exchange->spool;
    const struct dfs_s3_limits *limits = &exchange->s3->config.limits;
    const uint64_t window_bytes = s3_spool_end(spool) - s3_spool_begin(spool);
    const uint64_t rest = length_max(exchange) - s3_spool_begin(spool);
    const uint64_t needed = exchange->body.progress != NULL ? dfs_min(rest, limits->upload_min_bytes) : rest;

    if (window_bytes >= limits->upload_bytes || ((is_storing || window_bytes >= needed) && s3_spool_is_scarce(spool))) {
        dfs_client_timer_stop(&exchange->silence); /* it waits for the cluster */
        return;
    }
    dfs_client_timer_set_after(&exchange->silence, limits->silence_ns);
    s3_spool_grow(spool, dfs_max(needed, window_bytes + 1), on_granted);
}

void s3_body_advance(struct s3_exchange *exchange)
{
    struct s3_request_body *body = &exchange->body;

    hash_more(exchange);
    const bool is_storing = body->progress != NULL && body->progress(exchange);

    if (!body->is_open)
        return;
    if (s3_body_room(exchange) == 0 && !s3_spool_is_waiting(&exchange->spool))
        grow(exchange, is_storing);
    if (s3_body_room(exchange) > 0)
        dfs_list_remove(&body->link);
    else if (!dfs_list_linked(&body->link))
        dfs_list_push(&exchange->s3->streams, &body->link);
}

void s3_body_on_hashed(struct dfs_s3 *s3, uint64_t token)
{
    struct s3_spool *spool = s3_hasher_on_done(&s3->buffers, token);

    if (spool == NULL)
        return;
    struct s3_exchange *exchange = dfs_container_of(spool, struct s3_exchange, spool);

    if (exchange->body.is_open)
        hash_more(exchange);
    else if (exchange->body.awaits_hashes)
        verify(exchange);
}

static void take(void *ctx, const uint8_t *bytes, size_t count)
{
    struct s3_exchange *exchange = ctx;

    s3_spool_write(&exchange->spool, exchange->body.payload.count, bytes, count);
}

static struct s3_error add_payload(void *ctx, const uint8_t *bytes, size_t count)
{
    struct s3_exchange *exchange = ctx;

    return s3_payload_add(&exchange->body.payload, bytes, count, take, exchange);
}

static void add_content(struct s3_exchange *exchange, const uint8_t *bytes, size_t count)
{
    struct s3_request_body *body = &exchange->body;
    const uint64_t before = body->payload.count;

    if (s3_failed(exchange, body->form != NULL ? s3_form_add(body->form, &bytes, &count, add_payload, exchange)
                                               : add_payload(exchange, bytes, count)))
        return;
    if (s3_spool_has_progressed(&exchange->spool, before, body->payload.count))
        dfs_client_timer_set_after(&exchange->silence, exchange->s3->config.limits.silence_ns);
    s3_body_advance(exchange);
}

/* The sender is not authenticated yet, so progress does not extend its time. */
static void add_fields(struct s3_exchange *exchange, const uint8_t *bytes, size_t count)
{
    struct s3_request_body *body = &exchange->body;

    if (s3_failed(exchange, s3_form_add(body->form, &bytes, &count, NULL, NULL)) || awaits_fields(body))
        return;
    s3_text_add_bytes(&body->early, bytes, count);
    s3_body_stop(exchange);
    body->then(exchange);
}

void s3_body_receive_fields(struct s3_exchange *exchange, s3_then then)
{
    struct s3_request_body *body = &exchange->body;

    if (s3_failed(exchange, s3_form_new(s3_field(exchange, "content-type"), &body->form)))
        return;
    body->then = then;
    body->is_open = true;
    if (body->has_ended)
        end(exchange);
    else
        s3_wake(exchange, true);
}

void s3_body_receive(struct s3_exchange *exchange, s3_then then, s3_progress progress)
{
    struct s3_request_body *body = &exchange->body;
    struct dfs_s3 *s3 = exchange->s3;

    DFS_ASSERT(progress != NULL || body->payload.bytes_max <= s3_body_xml_max(s3));
    body->then = then;
    body->progress = progress;
    body->is_open = true;
    s3_enter(exchange, S3_IS_RECEIVING, "ready");
    s3_spool_init(&exchange->spool, &s3->buffers, &exchange->account->share, length_max(exchange));
    if (s3->env.local->offload != NULL && length_max(exchange) > s3->config.limits.piece_bytes)
        swap_hashes(&body->payload, s3_hasher_new(&exchange->spool));
    if (!body->has_ended)
        s3_wake(exchange, true);
    if (body->early.count > 0)
        add_content(exchange, (const uint8_t *)body->early.at, body->early.count);
    s3_text_close(&body->early);
    if (body->has_ended && body->is_open)
        end(exchange);
}

void s3_body_on_bytes(struct s3_exchange *exchange, const struct dfs_s3_bytes *bytes)
{
    if (!exchange->body.is_open || bytes->count == 0)
        return;
    DFS_ASSERT(bytes->count <= s3_body_room(exchange));
    exchange->s3->counters.received_bytes += bytes->count;
    if (awaits_fields(&exchange->body))
        add_fields(exchange, bytes->at, bytes->count);
    else
        add_content(exchange, bytes->at, bytes->count);
}

void s3_body_on_end(struct s3_exchange *exchange)
{
    exchange->body.has_ended = true;
    if (exchange->body.is_open)
        end(exchange);
}

void s3_body_release(struct s3_exchange *exchange, uint64_t offset)
{
    struct s3_spool *spool = &exchange->spool;
    const uint64_t before = s3_spool_begin(spool);

    s3_spool_release(spool, spool->hasher != NULL ? dfs_min(offset, spool->hasher->offset) : offset);
    if (s3_spool_begin(spool) == before)
        return;
    s3_spool_stop_waiting(spool);
    s3_spool_shrink(spool, filled_bytes(&exchange->body));
    s3_wake(exchange, true);
}

uint64_t s3_body_xml_max(const struct dfs_s3 *s3)
{
    return dfs_min(S3_XML_BYTES_MAX, s3->config.limits.upload_bytes);
}

bool s3_body_parse(struct s3_exchange *exchange, const char *root, s3_xml_visit visit, void *ctx)
{
    const uint64_t length = exchange->body.payload.length;
    struct s3_xml *xml = s3_xml_new(root, exchange->s3->seed, visit, ctx);
    struct s3_error error = length > 0 ? S3_FINE : s3_error(S3_MALFORMED_XML, "The request needs an XML body.");

    for (size_t done = 0, count; done < length && error.code == S3_OK; done += count) {
        const uint8_t *bytes = s3_spool_at(&exchange->spool, done, length - done, &count);

        error = s3_xml_add(xml, bytes, count, done + count == length);
    }
    const bool has_failed = s3_failed(exchange, error);

    s3_xml_free(xml);
    return !has_failed;
}
