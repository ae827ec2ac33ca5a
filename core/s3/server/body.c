#include "core/s3/server/body.h"

#include "core/base/minmax.h"
#include "core/s3/server/hasher.h"

#define FRAMING_ROOM 4096 /* after the last byte, for the end of aws-chunked */

bool s3_body_prepare(struct s3_exchange *exchange, const struct s3_payload_rules *rules)
{
    const struct s3_chain *chain = exchange->signature.kind == S3_HEADER_V4 ? &exchange->chain : NULL;

    return !s3_failed(exchange,
                      s3_payload_init(&exchange->body.payload, &exchange->head, exchange->s3->hashes, chain, rules));
}

size_t s3_body_room(const struct s3_exchange *exchange)
{
    const struct s3_payload *payload = &exchange->body.payload;

    if (!exchange->body.is_open)
        return 0;
    if (payload->count == dfs_min(payload->length, payload->bytes_max))
        return FRAMING_ROOM; /* a further byte of content is an error, and is not stored */
    return s3_spool_end(&exchange->spool) - payload->count;
}

bool s3_body_is_full(const struct s3_exchange *exchange)
{
    return dfs_list_linked(&exchange->body.link);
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

static void end(struct s3_exchange *exchange)
{
    struct s3_request_body *body = &exchange->body;

    body->is_open = false;
    dfs_list_remove(&body->link);
    s3_spool_stop_waiting(&exchange->spool);
    dfs_client_timer_stop(&exchange->silence);
    verify(exchange);
}

static void hash_more(struct s3_exchange *exchange)
{
    const uint64_t count = exchange->body.payload.count;

    if (exchange->spool.hasher != NULL)
        s3_hasher_advance(exchange->spool.hasher, &exchange->s3->env, count, count == s3_spool_end(&exchange->spool));
}

/* Called when the first piece is full. */
static void widen(struct s3_exchange *exchange)
{
    struct s3_payload *payload = &exchange->body.payload;
    const struct dfs_s3 *s3 = exchange->s3;
    const uint64_t most = dfs_min(payload->length, payload->bytes_max);

    if (s3->env.local->offload != NULL && exchange->spool.hasher == NULL)
        swap_hashes(payload, s3_hasher_new(&exchange->spool, payload->count));
    s3_spool_reserve(&exchange->spool, dfs_min(most, s3->config.limits.upload_bytes), on_granted);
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

void s3_body_receive(struct s3_exchange *exchange, s3_then then, s3_then progress)
{
    struct s3_request_body *body = &exchange->body;

    DFS_ASSERT(progress != NULL || body->payload.bytes_max <= s3_body_xml_max(exchange->s3));
    body->then = then;
    body->progress = progress;
    body->is_open = true;
    s3_enter(exchange, S3_IS_RECEIVING, "ready");
    s3_spool_init(&exchange->spool, &exchange->s3->buffers, &exchange->account->share, body->payload.length);
    if (body->has_ended)
        end(exchange);
    else
        s3_wake(exchange, true);
}

static void take(void *ctx, const uint8_t *bytes, size_t count)
{
    struct s3_exchange *exchange = ctx;

    s3_spool_write(&exchange->spool, exchange->body.payload.count, bytes, count);
}

void s3_body_on_bytes(struct s3_exchange *exchange, const struct dfs_s3_bytes *bytes)
{
    struct s3_request_body *body = &exchange->body;
    struct dfs_s3 *s3 = exchange->s3;

    if (!body->is_open || bytes->count == 0)
        return;
    DFS_ASSERT(bytes->count <= s3_body_room(exchange));
    s3->counters.received_bytes += bytes->count;
    const uint64_t before = body->payload.count;

    if (s3_failed(exchange, s3_payload_add(&body->payload, bytes->at, bytes->count, take, exchange)))
        return;
    if (s3_spool_has_progressed(&exchange->spool, before, body->payload.count))
        dfs_client_timer_set_after(&exchange->silence, s3->config.limits.silence_ns);
    hash_more(exchange);
    if (s3_body_room(exchange) == 0 && exchange->spool.window == 1) {
        widen(exchange);
    } else if (s3_body_room(exchange) == 0) {
        dfs_client_timer_stop(&exchange->silence);
        dfs_list_push(&s3->streams, &body->link);
    }
    if (body->progress != NULL)
        body->progress(exchange);
}

void s3_body_on_end(struct s3_exchange *exchange)
{
    exchange->body.has_ended = true;
    if (exchange->body.is_open)
        end(exchange);
}

void s3_body_release(struct s3_exchange *exchange, uint64_t offset)
{
    const struct s3_hasher *hasher = exchange->spool.hasher;

    s3_spool_release(&exchange->spool, hasher != NULL ? dfs_min(offset, hasher->offset) : offset);
    if (s3_body_room(exchange) == 0)
        return;
    dfs_list_remove(&exchange->body.link);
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
