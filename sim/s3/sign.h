/* sign.h - builds requests and signs them with AWS signature version 4. It shares no code with the gateway. */
#ifndef DFS_SIM_S3_SIGN_H
#define DFS_SIM_S3_SIGN_H

#include "core/base/arena.h"
#include "sim/world/gateway.h"

#define SIM_S3_PAIRS_MAX 20
#define SIM_MD5_BYTES 16

enum sim_s3_encoding {
    SIM_S3_SIGNED,    /* the signature covers the body's hash */
    SIM_S3_UNSIGNED,  /* with Content-MD5 */
    SIM_S3_PRESIGNED, /* likewise */
    /* aws-chunked, for the bodies of objects and parts */
    SIM_S3_CHUNKS,
    SIM_S3_CHUNKS_TRAILER,
    SIM_S3_UNSIGNED_TRAILER,
    SIM_S3_FORM, /* a POST, for objects without conditions */
};

struct sim_s3_pairs {
    struct dfs_s3_field at[SIM_S3_PAIRS_MAX];
    size_t count;
};

struct sim_s3_draft {
    struct dfs_arena *arena; /* for all that the request points to */
    const char *method;
    const char *path;           /* not encoded */
    struct sim_s3_pairs query;  /* not encoded */
    struct sim_s3_pairs fields; /* names in lowercase */
    const uint8_t *body;
    size_t body_bytes;
    enum sim_s3_encoding encoding;
    size_t chunk_bytes;
    bool has_wrong_digest; /* the last one that the gateway gets */
    bool lacks_end;        /* the last chunk, the trailer or the final boundary */
    bool is_anonymous;     /* the signature is left out; not for forms */
    const char *key;
    const char *secret;
    dfs_wall_ns now;
};

const char *sim_s3_print(struct dfs_arena *arena, const char *format, ...) __attribute__((format(printf, 2, 3)));
const char *sim_s3_encode_path(struct dfs_arena *arena, const char *path);
void sim_s3_pair(struct sim_s3_pairs *pairs, const char *name, const char *value); /* keeps them ordered */

/* Sets the head and body of the exchange. */
void sim_s3_sign(struct sim_s3_draft *draft, struct sim_exchange *exchange);

void sim_s3_hex(const uint8_t *bytes, size_t count, char *ret_digits); /* with a terminator */
void sim_s3_unhex(const char *digits, size_t count, uint8_t *ret_bytes);
void sim_s3_md5(const void *bytes, size_t count, uint8_t ret_md5[SIM_MD5_BYTES]);

#endif
