/*
 * payload.h - decodes a request body as it arrives, and verifies it against everything that its head promises: the
 * length, Content-MD5, x-amz-content-sha256, the signatures of aws-chunked, and a checksum in a header or trailer.
 */
#ifndef DFS_CORE_S3_FORMAT_PAYLOAD_H
#define DFS_CORE_S3_FORMAT_PAYLOAD_H

#include "core/s3/format/signature.h"

#define S3_CHUNK_LINE_BYTES 160

enum s3_chunk_state { S3_CHUNK_NONE, S3_CHUNK_SIZE, S3_CHUNK_DATA, S3_CHUNK_END, S3_CHUNK_TRAILER };

struct s3_payload_rules {
    uint64_t bytes_max;
    bool needs_md5;
    enum s3_algorithm algorithm; /* calculate this checksum even if the request has none */
    bool ignores_checksum;       /* x-amz-checksum-* describes something else than the body */
};

struct s3_payload {
    uint64_t length; /* when decoded; UINT64_MAX: not known before the end */
    uint64_t count;  /* decoded so far */

    /* After s3_payload_end */
    uint8_t md5[S3_MD5_BYTES];
    struct s3_checksum checksum;

    /* Private */
    uint64_t bytes_max;
    struct s3_hash md5_hash;
    struct s3_hash sha256_hash; /* of the body, or of the current chunk or trailer */
    struct s3_hash checksum_hash;
    bool has_md5;
    bool has_sha256;
    uint8_t claimed_md5[S3_MD5_BYTES];
    uint8_t claimed_sha256[S3_SHA256_BYTES];
    struct s3_checksum claimed;
    enum s3_chunk_state state;
    bool is_signed;
    bool needs_trailer_signature;
    enum s3_algorithm trailer; /* that is announced, and has not come yet */
    struct s3_chain chain;
    uint64_t chunk_left;
    char chunk_signature[S3_SIGNATURE_BYTES];
    char line[S3_CHUNK_LINE_BYTES];
    size_t line_count;
    size_t trailer_bytes;
};

/* `chain` NULL: the request has no signature of version 4 in its header. Close the payload in any case; closing one of
 * all zeros is harmless. */
struct s3_error s3_payload_init(struct s3_payload *payload, const struct s3_head *head, const struct s3_hashes *hashes,
                                const struct s3_chain *chain, const struct s3_payload_rules *rules);
void s3_payload_close(struct s3_payload *payload);

/* Calls `take` for the decoded bytes, which are at most `count`. They are not verified before the end. */
struct s3_error s3_payload_add(struct s3_payload *payload, const uint8_t *bytes, size_t count,
                               void (*take)(void *ctx, const uint8_t *bytes, size_t count), void *ctx);
struct s3_error s3_payload_end(struct s3_payload *payload);

/* The one x-amz-checksum-ALGORITHM header of a request; its algorithm is S3_NO_ALGORITHM if there is none. */
struct s3_error s3_checksum_of_head(const struct s3_head *head, struct s3_checksum *ret_checksum);

#endif
