/* signature.h - AWS signature versions 2 and 4, in headers, URLs and forms. */
#ifndef DFS_CORE_S3_FORMAT_SIGNATURE_H
#define DFS_CORE_S3_FORMAT_SIGNATURE_H

#include "core/base/limits.h"
#include "core/s3/format/checksum.h"
#include "core/s3/format/date.h"
#include "core/s3/format/head.h"
#include "core/s3/format/form.h"

#define S3_SIGNATURE_BYTES 65 /* in hexadecimal */
#define S3_SCOPE_BYTES 128    /* DATE/REGION/s3/aws4_request */
#define S3_EMPTY_SHA256 "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

enum s3_signing { S3_UNSIGNED, S3_HEADER_V4, S3_QUERY_V4, S3_FORM_V4, S3_HEADER_V2, S3_QUERY_V2, S3_FORM_V2 };

/* What a request claims. It points into the head or form. */
struct s3_signature {
    enum s3_signing kind;
    char key[DFS_ACCESS_KEY_BYTES_MAX + 1]; /* padded with zeros */
    char date[S3_DATE_BYTES];
    char scope[S3_SCOPE_BYTES];
    char value[S3_SIGNATURE_BYTES];
    const char *headers; /* the names of the signed ones */
    size_t headers_bytes;
    const char *policy; /* all that the signature of a form covers */
};

/* The key that version 4 derives from a secret for one day and region. All zeros: none yet. */
struct s3_signing_key {
    char scope[S3_SCOPE_BYTES];
    uint8_t bytes[S3_SHA256_BYTES];
};

/* Reads the signature, and checks all that needs no secret: its form, its time, and that it covers the headers. */
struct s3_error s3_signature_parse(const struct s3_head *head, uint64_t now_s, struct s3_signature *ret_signature);

struct s3_error s3_signature_parse_form(const struct s3_form *form, struct s3_signature *ret_signature);
/* Whether a signed header is absent, which is the likely reason for a wrong signature. */
bool s3_signature_lacks_header(const struct s3_signature *signature, const struct s3_head *head,
                               char ret_name[DFS_S3_HEAD_BYTES_MAX]);

/* `cached` belongs to this secret; it is that of the signature afterwards. Call it before s3_head_adopt_parameters. */
[[nodiscard]] bool s3_signature_is_valid(const struct s3_signature *signature, const struct s3_head *head,
                                         const char *secret, struct s3_signing_key *cached);

/* The chain of signatures over the chunks of a body, which begins with that of the request. */
struct s3_chain {
    struct s3_signing_key key;
    char date[S3_DATE_BYTES];
    char previous[S3_SIGNATURE_BYTES];
};

void s3_chain_init(struct s3_chain *chain, const struct s3_signature *signature, const struct s3_signing_key *key);
/* Whether `claimed` is the next signature, for a chunk or the trailer with this SHA-256. */
[[nodiscard]] bool s3_chain_accepts(struct s3_chain *chain, bool is_trailer, const uint8_t digest[S3_SHA256_BYTES],
                                    const char *claimed);

/* Whether a signature of version 2 covers the parameter. Whoever has the request can add or drop any other. */
bool s3_version_2_covers(const char *parameter);

#endif
