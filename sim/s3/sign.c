#include "sim/s3/sign.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/mac.h"
#include "core/base/minmax.h"

#include <ctype.h>
#include <endian.h>
#include <openssl/evp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define SHA256_BYTES 32
#define SHA256_BLOCK_BYTES 64
#define TEXT_BYTES_MAX 4096
#define FRAMING_BYTES_MAX 256 /* of one chunk, or of the trailer */
#define TRAILER "x-amz-checksum-crc32c"
#define BOUNDARY "sim-boundary"
#define HOST "s3.example.org"
#define REGION "eu-sim-1"

struct signer {
    struct sim_s3_draft *draft;
    const char *time;
    const char *scope;
    uint8_t key[SHA256_BYTES];
    const char *signature; /* the last one of the chain */
};

/* Texts ------------------------------------------------------------------------------------------------------------ */

const char *sim_s3_print(struct dfs_arena *arena, const char *format, ...)
{
    char text[TEXT_BYTES_MAX];
    va_list arguments;

    va_start(arguments, format);
    const size_t bytes = (size_t)vsnprintf(text, sizeof text, format, arguments) + 1;

    va_end(arguments);
    DFS_ASSERT(bytes <= sizeof text);
    return memcpy(dfs_arena_take(arena, bytes, 1), text, bytes);
}

void sim_s3_pair(struct sim_s3_pairs *pairs, const char *name, const char *value)
{
    size_t at = pairs->count++;

    DFS_ASSERT(at < SIM_S3_PAIRS_MAX);
    for (; at > 0 && strcmp(pairs->at[at - 1].name, name) > 0; at--)
        pairs->at[at] = pairs->at[at - 1];
    pairs->at[at] = (struct dfs_s3_field){name, value};
}

void sim_s3_hex(const uint8_t *bytes, size_t count, char *ret_digits)
{
    for (size_t i = 0; i < 2 * count; i++)
        ret_digits[i] = "0123456789abcdef"[bytes[i / 2] >> (i % 2 == 0 ? 4 : 0) & 15];
    ret_digits[2 * count] = '\0';
}

void sim_s3_unhex(const char *digits, size_t count, uint8_t *ret_bytes)
{
    for (size_t i = 0; i < count; i++)
        ret_bytes[i] = (uint8_t)strtoul((const char[]){digits[2 * i], digits[2 * i + 1], '\0'}, NULL, 16);
}

static const char *encode(struct dfs_arena *arena, const char *text, const char *kept)
{
    char *encoded = dfs_arena_take(arena, 3 * strlen(text) + 1, 1);

    for (char *at = encoded; *text != '\0'; text++) {
        if (isalnum((unsigned char)*text) || strchr(kept, *text) != NULL)
            *at++ = *text;
        else
            at += snprintf(at, sizeof "%00", "%%%02X", (unsigned char)*text);
    }
    return encoded;
}

const char *sim_s3_encode_path(struct dfs_arena *arena, const char *path)
{
    return encode(arena, path, "-._~/");
}

static const char *base64(struct dfs_arena *arena, const void *bytes, size_t count)
{
    unsigned char *text = dfs_arena_take(arena, 2 * count + 4, 1);

    (void)EVP_EncodeBlock(text, bytes, (int)count);
    return (const char *)text;
}

/* Digests ---------------------------------------------------------------------------------------------------------- */

void sim_s3_md5(const void *bytes, size_t count, uint8_t ret_md5[SIM_MD5_BYTES])
{
    const int is_done = EVP_Digest(bytes, count, ret_md5, NULL, EVP_md5(), NULL);

    DFS_ASSERT(is_done == 1);
}

static const char *digits_of(struct dfs_arena *arena, const uint8_t digest[SHA256_BYTES])
{
    char *digits = dfs_arena_take(arena, 2 * SHA256_BYTES + 1, 1);

    sim_s3_hex(digest, SHA256_BYTES, digits);
    return digits;
}

static const char *sha256(struct dfs_arena *arena, const void *bytes, size_t count)
{
    uint8_t digest[SHA256_BYTES];

    dfs_sha256(bytes, count, digest);
    return digits_of(arena, digest);
}

/* RFC 2104. The result may be the key. */
static void hmac(const void *key, size_t key_bytes, const char *text, uint8_t ret_mac[SHA256_BYTES])
{
    uint8_t inner[SHA256_BLOCK_BYTES + TEXT_BYTES_MAX];
    uint8_t outer[SHA256_BLOCK_BYTES + SHA256_BYTES];

    DFS_ASSERT(key_bytes <= SHA256_BLOCK_BYTES);
    for (size_t i = 0; i < SHA256_BLOCK_BYTES; i++) {
        const uint8_t byte = i < key_bytes ? ((const uint8_t *)key)[i] : 0;

        inner[i] = byte ^ 0x36;
        outer[i] = byte ^ 0x5c;
    }
    memcpy(inner + SHA256_BLOCK_BYTES, text, strlen(text) + 1);
    dfs_sha256(inner, SHA256_BLOCK_BYTES + strlen(text), outer + SHA256_BLOCK_BYTES);
    dfs_sha256(outer, sizeof outer, ret_mac);
}

/* Signatures ------------------------------------------------------------------------------------------------------- */

static void signer_init(struct signer *signer, struct sim_s3_draft *draft)
{
    const time_t seconds = (time_t)(draft->now / DFS_SECONDS);
    const char *secret = sim_s3_print(draft->arena, "AWS4%s", draft->secret);
    char time[sizeof "20260101T000000Z"];
    struct tm parts;

    *signer = (struct signer){.draft = draft};
    (void)strftime(time, sizeof time, "%Y%m%dT%H%M%SZ", gmtime_r(&seconds, &parts));
    signer->time = sim_s3_print(draft->arena, "%s", time);
    signer->scope = sim_s3_print(draft->arena, "%.8s/" REGION "/s3/aws4_request", signer->time);
    hmac(secret, strlen(secret), sim_s3_print(draft->arena, "%.8s", signer->time), signer->key);
    hmac(signer->key, sizeof signer->key, REGION, signer->key);
    hmac(signer->key, sizeof signer->key, "s3", signer->key);
    hmac(signer->key, sizeof signer->key, "aws4_request", signer->key);
}

static const char *sign(struct signer *signer, const char *suffix, const char *rest, bool is_wrong)
{
    struct dfs_arena *arena = signer->draft->arena;
    uint8_t mac[SHA256_BYTES];

    hmac(signer->key, sizeof signer->key,
         sim_s3_print(arena, "AWS4-HMAC-SHA256%s\n%s\n%s\n%s", suffix, signer->time, signer->scope, rest), mac);
    mac[0] ^= is_wrong;
    signer->signature = digits_of(arena, mac);
    return signer->signature;
}

static const char *query_text(const struct sim_s3_draft *draft)
{
    const char *text = "";

    for (size_t i = 0; i < draft->query.count; i++)
        text = sim_s3_print(draft->arena, "%s%s%s=%s", text, i > 0 ? "&" : "", draft->query.at[i].name,
                            encode(draft->arena, draft->query.at[i].value, "-._~"));
    return text;
}

static const char *field_names(const struct sim_s3_draft *draft)
{
    const char *text = "";

    for (size_t i = 0; i < draft->fields.count; i++)
        text = sim_s3_print(draft->arena, "%s%s%s", text, i > 0 ? ";" : "", draft->fields.at[i].name);
    return text;
}

static const char *sign_head(struct signer *signer, const char *path, const char *payload)
{
    const struct sim_s3_draft *draft = signer->draft;
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%s\n%s\n%s\n", draft->method, path, query_text(draft));
    for (size_t i = 0; i < draft->fields.count; i++)
        dfs_conf_text_add(&text, "%s:%s\n", draft->fields.at[i].name, draft->fields.at[i].value);
    dfs_conf_text_add(&text, "\n%s\n%s", field_names(draft), payload);
    const char *hash = sha256(draft->arena, text.bytes, text.count);

    dfs_conf_text_close(&text);
    return sign(signer, "", hash, false);
}

static void presign(struct signer *signer, const char *path, const char *payload)
{
    struct sim_s3_draft *draft = signer->draft;

    sim_s3_pair(&draft->query, "X-Amz-Algorithm", "AWS4-HMAC-SHA256");
    sim_s3_pair(&draft->query, "X-Amz-Credential", sim_s3_print(draft->arena, "%s/%s", draft->key, signer->scope));
    sim_s3_pair(&draft->query, "X-Amz-Date", signer->time);
    sim_s3_pair(&draft->query, "X-Amz-Expires", "900");
    sim_s3_pair(&draft->query, "X-Amz-SignedHeaders", field_names(draft));
    sim_s3_pair(&draft->query, "X-Amz-Signature", sign_head(signer, path, payload));
}

static void authorize(struct signer *signer, const char *path, const char *payload)
{
    struct sim_s3_draft *draft = signer->draft;

    sim_s3_pair(&draft->fields, "x-amz-content-sha256", payload);
    sim_s3_pair(&draft->fields, "x-amz-date", signer->time);
    const char *signature = sign_head(signer, path, payload);

    sim_s3_pair(&draft->fields, "authorization",
                sim_s3_print(draft->arena, "AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s",
                             draft->key, signer->scope, field_names(draft), signature));
}

/* Bodies ----------------------------------------------------------------------------------------------------------- */

/* Adds the fields that describe the body, and returns the value of x-amz-content-sha256. */
static const char *describe_body(struct sim_s3_draft *draft)
{
    uint8_t digest[SHA256_BYTES];

    if (draft->encoding == SIM_S3_SIGNED) {
        dfs_sha256(draft->body, draft->body_bytes, digest);
        digest[0] ^= draft->has_wrong_digest;
        return digits_of(draft->arena, digest);
    }
    if (draft->encoding < SIM_S3_CHUNKS || draft->encoding == SIM_S3_FORM) {
        sim_s3_md5(draft->body, draft->body_bytes, digest);
        digest[0] ^= draft->has_wrong_digest;
        if (draft->body_bytes > 0 || draft->has_wrong_digest)
            sim_s3_pair(&draft->fields, "content-md5", base64(draft->arena, digest, SIM_MD5_BYTES));
        return "UNSIGNED-PAYLOAD";
    }
    sim_s3_pair(&draft->fields, "content-encoding", "aws-chunked");
    sim_s3_pair(&draft->fields, "x-amz-decoded-content-length", sim_s3_print(draft->arena, "%zu", draft->body_bytes));
    if (draft->encoding == SIM_S3_CHUNKS)
        return "STREAMING-AWS4-HMAC-SHA256-PAYLOAD";
    sim_s3_pair(&draft->fields, "x-amz-trailer", TRAILER);
    return draft->encoding == SIM_S3_CHUNKS_TRAILER ? "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
                                                    : "STREAMING-UNSIGNED-PAYLOAD-TRAILER";
}

static uint8_t *put_text(uint8_t *at, const char *text)
{
    return mempcpy(at, text, strlen(text));
}

static uint8_t *put_chunk(struct signer *signer, uint8_t *at, size_t offset, size_t count)
{
    const struct sim_s3_draft *draft = signer->draft;
    struct dfs_arena *arena = draft->arena;

    at = put_text(at, sim_s3_print(arena, "%zx", count));
    if (draft->encoding != SIM_S3_UNSIGNED_TRAILER) {
        const bool is_wrong = count == 0 && draft->encoding == SIM_S3_CHUNKS && draft->has_wrong_digest;
        const char *rest = sim_s3_print(arena, "%s\n%s\n%s", signer->signature, sha256(arena, "", 0),
                                        sha256(arena, draft->body + offset, count));

        at = put_text(put_text(at, ";chunk-signature="), sign(signer, "-PAYLOAD", rest, is_wrong));
    }
    at = put_text(at, "\r\n");
    return count == 0 ? at : put_text(mempcpy(at, draft->body + offset, count), "\r\n");
}

static uint8_t *put_trailer(struct signer *signer, uint8_t *at)
{
    const struct sim_s3_draft *draft = signer->draft;
    struct dfs_arena *arena = draft->arena;
    const uint32_t crc = htobe32(dfs_crc32c(0, draft->body, draft->body_bytes) ^ draft->has_wrong_digest);
    const char *field = sim_s3_print(arena, TRAILER ":%s", base64(arena, &crc, sizeof crc));

    at = put_text(put_text(at, field), "\r\n");
    if (draft->encoding == SIM_S3_UNSIGNED_TRAILER)
        return at;
    const char *hash = sha256(arena, sim_s3_print(arena, "%s\n", field), strlen(field) + 1);
    const char *signature = sign(signer, "-TRAILER", sim_s3_print(arena, "%s\n%s", signer->signature, hash), false);

    return put_text(at, sim_s3_print(arena, "x-amz-trailer-signature:%s\r\n", signature));
}

static void put_chunks(struct signer *signer, struct sim_exchange *exchange)
{
    const struct sim_s3_draft *draft = signer->draft;
    const size_t room = draft->body_bytes + (draft->body_bytes / draft->chunk_bytes + 3) * FRAMING_BYTES_MAX;
    uint8_t *body = dfs_arena_take_raw(draft->arena, room, 1);
    uint8_t *at = body;

    for (size_t offset = 0; offset < draft->body_bytes; offset += draft->chunk_bytes)
        at = put_chunk(signer, at, offset, dfs_min(draft->chunk_bytes, draft->body_bytes - offset));
    if (!draft->lacks_end || draft->encoding != SIM_S3_CHUNKS)
        at = put_chunk(signer, at, 0, 0);
    if (!draft->lacks_end && draft->encoding != SIM_S3_CHUNKS)
        at = put_trailer(signer, at);
    exchange->body = body;
    exchange->body_bytes = (size_t)(put_text(at, "\r\n") - body);
}

/* A third of the forms have a digest. Instead of a wrong one, the others have a wrong size. */
static const char *form_policy(struct sim_s3_draft *draft, const char *bucket)
{
    const size_t bytes = draft->body_bytes;
    const char *text = sim_s3_print(draft->arena, "{\"bucket\":\"%s\"}", bucket);

    if (draft->has_wrong_digest && bytes % 3 != 0)
        text = sim_s3_print(draft->arena, "%s,[\"content-length-range\",%zu,%zu]", text, bytes % 3 == 1 ? 0 : bytes + 1,
                            bytes % 3 == 1 ? bytes - 1 : 2 * bytes);
    else if (bytes % 2 == 0)
        text = sim_s3_print(draft->arena, "%s,[\"content-length-range\",%zu,%zu]", text, bytes, bytes);
    if (bytes % 3 == 0)
        (void)describe_body(draft);
    for (size_t i = 0; i < draft->fields.count; i++)
        text =
            sim_s3_print(draft->arena, "%s,{\"%s\":\"%s\"}", text, draft->fields.at[i].name, draft->fields.at[i].value);
    text = sim_s3_print(draft->arena, "{\"expiration\":\"2999-01-01T00:00:00Z\",\"conditions\":[%s]}", text);
    return base64(draft->arena, text, strlen(text));
}

/* Moves the key and the fields into the body. */
static void put_form(struct signer *signer, struct sim_exchange *exchange)
{
    static const char part[] = "--" BOUNDARY "\r\nContent-Disposition: form-data; name=";
    struct sim_s3_draft *draft = signer->draft;
    const char *key = strchr(draft->path + 1, '/');
    const char *text = "";
    uint8_t mac[SHA256_BYTES];

    draft->method = "POST";
    draft->path = sim_s3_print(draft->arena, "%.*s", (int)(key - draft->path), draft->path);
    sim_s3_pair(&draft->fields, "key", key + 1);
    sim_s3_pair(&draft->fields, "x-amz-credential", sim_s3_print(draft->arena, "%s/%s", draft->key, signer->scope));
    const char *policy = form_policy(draft, draft->path + 1);

    hmac(signer->key, sizeof signer->key, policy, mac);
    sim_s3_pair(&draft->fields, "policy", policy);
    sim_s3_pair(&draft->fields, "x-amz-signature", digits_of(draft->arena, mac));
    for (size_t i = 0; i < draft->fields.count; i++)
        text = sim_s3_print(draft->arena, "%s%s\"%s\"\r\n\r\n%s\r\n", text, part, draft->fields.at[i].name,
                            draft->fields.at[i].value);
    text = sim_s3_print(draft->arena, "%s%s\"file\"\r\n\r\n", text, part);
    uint8_t *body = dfs_arena_take_raw(draft->arena, strlen(text) + draft->body_bytes + FRAMING_BYTES_MAX, 1);
    uint8_t *end = mempcpy(put_text(body, text), draft->body, draft->body_bytes);

    exchange->body = body;
    exchange->body_bytes = (size_t)(put_text(end, draft->lacks_end ? "\r\n-" : "\r\n--" BOUNDARY "--\r\n") - body);
    draft->fields.count = 0;
    sim_s3_pair(&draft->fields, "content-type", "multipart/form-data; boundary=" BOUNDARY);
    sim_s3_pair(&draft->fields, "host", HOST);
}

static void put_request(struct signer *signer, struct sim_exchange *exchange)
{
    struct sim_s3_draft *draft = signer->draft;
    const char *path = sim_s3_encode_path(draft->arena, draft->path);
    const char *payload = describe_body(draft);

    sim_s3_pair(&draft->fields, "host", HOST);
    if (!draft->is_anonymous)
        (draft->encoding == SIM_S3_PRESIGNED ? presign : authorize)(signer, path, payload);
    exchange->body = draft->body;
    exchange->body_bytes = draft->body_bytes;
    if (draft->encoding >= SIM_S3_CHUNKS)
        put_chunks(signer, exchange);
}

void sim_s3_sign(struct sim_s3_draft *draft, struct sim_exchange *exchange)
{
    struct signer signer;

    signer_init(&signer, draft);
    (draft->encoding == SIM_S3_FORM ? put_form : put_request)(&signer, exchange);
    const char *path = sim_s3_encode_path(draft->arena, draft->path);

    sim_s3_pair(&draft->fields, "content-length", sim_s3_print(draft->arena, "%zu", exchange->body_bytes));
    exchange->head = (struct dfs_s3_head){
        .method = draft->method,
        .target = sim_s3_print(draft->arena, "%s%s%s", path, draft->query.count > 0 ? "?" : "", query_text(draft)),
        .fields =
            memcpy(dfs_arena_take(draft->arena, 1, sizeof draft->fields.at), draft->fields.at, sizeof draft->fields.at),
        .fields_count = draft->fields.count};
}
