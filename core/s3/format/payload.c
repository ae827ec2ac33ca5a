#include "core/s3/format/payload.h"

#include "core/base/hex.h"
#include "core/base/mac.h"
#include "core/base/minmax.h"

#include <string.h>

#define SIGNED_CHUNKS "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
#define CHUNK_SIGNATURE ";chunk-signature="
#define TRAILER_BYTES_MAX 1024
#define SIZE_DIGITS_MAX 15

/* The head --------------------------------------------------------------------------------------------------------- */

struct s3_error s3_checksum_of_head(const struct s3_head *head, struct s3_checksum *ret_checksum)
{
    *ret_checksum = (struct s3_checksum){0};
    for (enum s3_algorithm i = S3_NO_ALGORITHM + 1; i < S3_MD5; i++) {
        const char *value = s3_head_field(head, s3_algorithm_field(i));

        if (value != NULL && ret_checksum->algorithm != S3_NO_ALGORITHM)
            return s3_error(S3_INVALID_REQUEST, "Send only one x-amz-checksum- header.");
        if (value != NULL && !s3_checksum_parse(i, value, ret_checksum))
            return s3_error(S3_BAD_DIGEST, "The x-amz-checksum- header is not a checksum of that kind in base64.");
    }
    return S3_FINE;
}

static struct s3_error read_chunked(struct s3_payload *payload, const struct s3_head *head, const char *mode,
                                    const struct s3_chain *chain)
{
    const char *length = s3_head_field(head, "x-amz-decoded-content-length");
    const char *trailer = s3_head_field(head, "x-amz-trailer");
    const bool has_trailer = strcmp(mode, SIGNED_CHUNKS) != 0;

    payload->is_signed = s3_starts_with(mode, SIGNED_CHUNKS);
    payload->needs_trailer_signature = strcmp(mode, SIGNED_CHUNKS "-TRAILER") == 0;
    if (has_trailer && !payload->needs_trailer_signature && strcmp(mode, "STREAMING-UNSIGNED-PAYLOAD-TRAILER") != 0)
        return s3_error(S3_NOT_IMPLEMENTED, "This kind of x-amz-content-sha256 is not supported.");
    if (payload->is_signed && chain == NULL)
        return s3_error(S3_INVALID_REQUEST, "Signed chunks need a signature in the Authorization header.");
    if (payload->is_signed)
        payload->chain = *chain;
    payload->state = S3_CHUNK_SIZE;
    payload->length = UINT64_MAX;
    if (length != NULL && !s3_number_parse(length, &payload->length))
        return s3_error(S3_INVALID_REQUEST, "x-amz-decoded-content-length must be one number.");
    payload->trailer = trailer != NULL ? s3_algorithm_find(trailer) : S3_NO_ALGORITHM;
    if (trailer != NULL && (payload->trailer == S3_NO_ALGORITHM || !has_trailer))
        return s3_error(S3_INVALID_REQUEST, "x-amz-trailer must name one checksum, in a body that has a trailer.");
    return S3_FINE;
}

static struct s3_error read_mode(struct s3_payload *payload, const struct s3_head *head, const struct s3_chain *chain)
{
    const char *mode = s3_head_field(head, "x-amz-content-sha256");
    const char *decoded = s3_head_field(head, "x-amz-decoded-content-length");
    uint64_t length;

    if (mode != NULL && s3_starts_with(mode, "STREAMING-"))
        return read_chunked(payload, head, mode, chain);
    /* Such a body would be stored with its framing. */
    if (s3_head_field(head, "x-amz-trailer") != NULL ||
        (decoded != NULL && (!s3_number_parse(decoded, &length) || length != head->length)))
        return s3_error(S3_INVALID_REQUEST, "A body in aws-chunked needs a STREAMING- value in x-amz-content-sha256.");
    payload->has_sha256 = mode != NULL && strcmp(mode, "UNSIGNED-PAYLOAD") != 0;
    if (payload->has_sha256 && (strlen(mode) != 2 * (size_t)S3_SHA256_BYTES ||
                                !dfs_hex_decode(mode, S3_SHA256_BYTES, payload->claimed_sha256)))
        return s3_error(S3_INVALID_ARGUMENT, "x-amz-content-sha256 must be a SHA-256 in hex, or UNSIGNED-PAYLOAD.");
    return S3_FINE;
}

static struct s3_error choose_algorithm(struct s3_payload *payload, const struct s3_head *head,
                                        const struct s3_payload_rules *rules, enum s3_algorithm *ret_algorithm)
{
    const char *named = s3_head_field(head, "x-amz-sdk-checksum-algorithm");
    const struct s3_error error = rules->ignores_checksum ? S3_FINE : s3_checksum_of_head(head, &payload->claimed);
    const enum s3_algorithm wanted[] = {payload->claimed.algorithm, payload->trailer, rules->algorithm};

    *ret_algorithm = S3_NO_ALGORITHM;
    if (error.code != S3_OK)
        return error;
    if (payload->claimed.algorithm != S3_NO_ALGORITHM && payload->trailer != S3_NO_ALGORITHM)
        return s3_error(S3_INVALID_REQUEST, "Send the checksum either in a header or in the trailer.");
    for (size_t i = 0; i < sizeof wanted / sizeof wanted[0]; i++) {
        if (wanted[i] != S3_NO_ALGORITHM && *ret_algorithm != S3_NO_ALGORITHM && wanted[i] != *ret_algorithm)
            return s3_error(S3_INVALID_REQUEST, "The checksum is not of the kind with which the upload was created.");
        *ret_algorithm = wanted[i] != S3_NO_ALGORITHM ? wanted[i] : *ret_algorithm;
    }
    if (*ret_algorithm == S3_NO_ALGORITHM && named != NULL && !rules->ignores_checksum)
        *ret_algorithm = s3_algorithm_find(named);
    return S3_FINE;
}

struct s3_error s3_payload_init(struct s3_payload *payload, const struct s3_head *head, const struct s3_hashes *hashes,
                                const struct s3_chain *chain, const struct s3_payload_rules *rules)
{
    const char *md5 = s3_head_field(head, "content-md5");
    enum s3_algorithm algorithm = S3_NO_ALGORITHM;

    *payload = (struct s3_payload){.length = head->length, .bytes_max = rules->bytes_max, .has_md5 = md5 != NULL};
    if (md5 != NULL && !s3_base64_parse(md5, S3_MD5_BYTES, payload->claimed_md5))
        return s3_error(S3_INVALID_DIGEST, NULL);
    struct s3_error error = read_mode(payload, head, chain);

    if (error.code == S3_OK)
        error = choose_algorithm(payload, head, rules, &algorithm);
    if (error.code != S3_OK)
        return error;
    if (payload->length != UINT64_MAX && payload->length > rules->bytes_max)
        return s3_error(S3_TOO_LARGE, NULL);
    s3_hash_init(&payload->md5_hash, hashes, md5 != NULL || rules->needs_md5 ? S3_MD5 : S3_NO_ALGORITHM);
    s3_hash_init(&payload->sha256_hash, hashes,
                 payload->has_sha256 || payload->is_signed ? S3_SHA256 : S3_NO_ALGORITHM);
    s3_hash_init(&payload->checksum_hash, hashes, algorithm);
    return S3_FINE;
}

void s3_payload_close(struct s3_payload *payload)
{
    s3_hash_close(&payload->md5_hash);
    s3_hash_close(&payload->sha256_hash);
    s3_hash_close(&payload->checksum_hash);
    dfs_wipe(&payload->chain, sizeof payload->chain);
}

/* aws-chunked ------------------------------------------------------------------------------------------------------ */

static struct s3_error malformed(void)
{
    return s3_error(S3_INCOMPLETE_BODY, "The aws-chunked encoding of the body is malformed.");
}

static struct s3_error verify_signature(struct s3_payload *payload, bool is_trailer, const char *claimed)
{
    uint8_t digest[S3_SHA256_BYTES];

    if (!payload->is_signed)
        return S3_FINE;
    s3_hash_finish(&payload->sha256_hash, digest);
    if (!s3_chain_accepts(&payload->chain, is_trailer, digest, claimed))
        return s3_error(S3_BAD_SIGNATURE, "The signature of a chunk or of the trailer is wrong.");
    return S3_FINE;
}

static struct s3_error read_size(struct s3_payload *payload, const char *line)
{
    const size_t digits = strspn(line, "0123456789abcdefABCDEF");
    const char *rest = line + digits;

    if (digits == 0 || digits > SIZE_DIGITS_MAX)
        return malformed();
    if (payload->is_signed
            ? !s3_starts_with(rest, CHUNK_SIGNATURE) || strlen(rest) != strlen(CHUNK_SIGNATURE) + S3_SIGNATURE_BYTES - 1
            : *rest != '\0' && *rest != ';')
        return malformed();
    if (payload->is_signed)
        strcpy(payload->chunk_signature, rest + strlen(CHUNK_SIGNATURE));
    for (size_t i = 0; i < digits; i++)
        payload->chunk_left = payload->chunk_left << 4 | (uint64_t)((line[i] & 15) + (line[i] > '9' ? 9 : 0));
    payload->state = payload->chunk_left > 0 ? S3_CHUNK_DATA : S3_CHUNK_TRAILER;
    return payload->chunk_left > 0 ? S3_FINE : verify_signature(payload, false, payload->chunk_signature);
}

/* Clients differ in their line ends and empty lines here. */
static struct s3_error read_trailer(struct s3_payload *payload, char *line)
{
    char *colon = strchr(line, ':');

    if (line[0] == '\0')
        return S3_FINE;
    if (colon == NULL)
        return malformed();
    const char *value = colon + 1 + strspn(colon + 1, " ");

    *colon = '\0';
    s3_lowercase(line);
    if (payload->needs_trailer_signature && strcmp(line, "x-amz-trailer-signature") == 0) {
        payload->needs_trailer_signature = false;
        return payload->trailer == S3_NO_ALGORITHM ? verify_signature(payload, true, value) : malformed();
    }
    if (payload->trailer == S3_NO_ALGORITHM || strcmp(line, s3_algorithm_field(payload->trailer)) != 0)
        return s3_error(S3_INCOMPLETE_BODY, "The trailer has another field than x-amz-trailer names.");
    if (!s3_checksum_parse(payload->trailer, value, &payload->claimed))
        return s3_error(S3_BAD_DIGEST, "The trailer is not a checksum of that kind in base64.");
    payload->trailer = S3_NO_ALGORITHM;
    s3_hash_add(&payload->sha256_hash, line, strlen(line));
    s3_hash_add(&payload->sha256_hash, ":", 1);
    s3_hash_add(&payload->sha256_hash, value, strlen(value));
    s3_hash_add(&payload->sha256_hash, "\n", 1);
    return S3_FINE;
}

static struct s3_error read_framing(struct s3_payload *payload, uint8_t byte)
{
    size_t count = payload->line_count;

    payload->trailer_bytes += payload->state == S3_CHUNK_TRAILER;
    if (byte == 0 || count == sizeof payload->line - 1 || payload->trailer_bytes > TRAILER_BYTES_MAX)
        return malformed();
    if (byte != '\n') {
        payload->line[payload->line_count++] = (char)byte;
        return S3_FINE;
    }
    const bool has_return = count > 0 && payload->line[count - 1] == '\r';

    count -= has_return;
    payload->line[count] = '\0';
    payload->line_count = 0;
    if (payload->state == S3_CHUNK_TRAILER)
        return read_trailer(payload, payload->line);
    if (!has_return || (payload->state == S3_CHUNK_END && count > 0))
        return malformed();
    if (payload->state == S3_CHUNK_SIZE)
        return read_size(payload, payload->line);
    payload->state = S3_CHUNK_SIZE;
    return verify_signature(payload, false, payload->chunk_signature);
}

/* The body --------------------------------------------------------------------------------------------------------- */

struct s3_error s3_payload_add(struct s3_payload *payload, const uint8_t *bytes, size_t count,
                               void (*take)(void *ctx, const uint8_t *bytes, size_t count), void *ctx)
{
    for (const uint8_t *at = bytes, *end = bytes + count; at < end;) {
        if (payload->state != S3_CHUNK_NONE && payload->state != S3_CHUNK_DATA) {
            const struct s3_error error = read_framing(payload, *at++);

            if (error.code != S3_OK)
                return error;
            continue;
        }
        const bool is_chunk = payload->state == S3_CHUNK_DATA;
        const size_t part = dfs_min((size_t)(end - at), is_chunk ? payload->chunk_left : SIZE_MAX);

        if (part > payload->length - payload->count)
            return s3_error(S3_INCOMPLETE_BODY, NULL);
        if (part > payload->bytes_max - payload->count)
            return s3_error(S3_TOO_LARGE, NULL);
        s3_hash_add(&payload->md5_hash, at, part);
        s3_hash_add(&payload->sha256_hash, at, part);
        s3_hash_add(&payload->checksum_hash, at, part);
        take(ctx, at, part);
        at += part;
        payload->count += part;
        if (is_chunk && (payload->chunk_left -= part) == 0)
            payload->state = S3_CHUNK_END;
    }
    return S3_FINE;
}

struct s3_error s3_payload_end(struct s3_payload *payload)
{
    uint8_t sha256[S3_SHA256_BYTES];

    if ((payload->length != UINT64_MAX && payload->count != payload->length) || payload->line_count > 0 ||
        (payload->state != S3_CHUNK_NONE && payload->state != S3_CHUNK_TRAILER))
        return s3_error(S3_INCOMPLETE_BODY, NULL);
    if (payload->trailer != S3_NO_ALGORITHM || payload->needs_trailer_signature)
        return s3_error(S3_INCOMPLETE_BODY, "The body lacks its trailer.");
    payload->length = payload->count;
    payload->checksum.algorithm = payload->checksum_hash.algorithm;
    s3_hash_finish(&payload->md5_hash, payload->md5);
    s3_hash_finish(&payload->sha256_hash, sha256);
    s3_hash_finish(&payload->checksum_hash, payload->checksum.digest);
    if (payload->has_sha256 && memcmp(sha256, payload->claimed_sha256, sizeof sha256) != 0)
        return s3_error(S3_BAD_SHA256, NULL);
    if (payload->has_md5 && memcmp(payload->md5, payload->claimed_md5, sizeof payload->md5) != 0)
        return s3_error(S3_BAD_DIGEST, "The body does not match Content-MD5.");
    if (payload->claimed.algorithm != S3_NO_ALGORITHM &&
        (payload->claimed.parts > 0 || !s3_checksum_has_same_digest(&payload->claimed, &payload->checksum)))
        return s3_error(S3_BAD_DIGEST, NULL);
    return S3_FINE;
}
