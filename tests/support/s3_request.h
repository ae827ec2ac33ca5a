/* s3_request.h - S3 request heads from text, for unit tests and fuzz targets. */
#ifndef DFS_TESTS_SUPPORT_S3_REQUEST_H
#define DFS_TESTS_SUPPORT_S3_REQUEST_H

#include "core/s3/format/signature.h"

#include <string.h>

/* The key and the time of the examples in the S3 API reference. */
#define EXAMPLE_KEY "AKIAIOSFODNN7EXAMPLE"
#define EXAMPLE_SECRET "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
#define EXAMPLE_SCOPE "20130524/us-east-1/s3/aws4_request"
#define EXAMPLE_TIME_S UINT64_C(1369353600)

/* Ends the string at the separator, and returns what follows it. */
static inline char *cut_at(char *string, char separator)
{
    char *found = strchr(string, separator);

    if (found == NULL)
        return string + strlen(string);
    *found = '\0';
    return found + 1;
}

/* `text` is "METHOD TARGET" and a line NAME:VALUE for each field. Close the head in any case. */
static inline struct s3_error head_from_text(const char *text, struct s3_head *ret_head)
{
    struct dfs_s3_field fields[2 * S3_FIELDS_MAX];
    struct s3_text copy = {0};

    s3_text_add(&copy, text);
    char *line = cut_at(copy.at, '\n');
    struct dfs_s3_head raw = {.method = copy.at, .target = cut_at(copy.at, ' '), .fields = fields};

    while (*line != '\0' && raw.fields_count < sizeof fields / sizeof fields[0]) {
        char *next = cut_at(line, '\n');

        fields[raw.fields_count++] = (struct dfs_s3_field){line, cut_at(line, ':')};
        line = next;
    }
    const struct s3_error error = s3_head_parse(&raw, "amazonaws.com s3.amazonaws.com", ret_head);

    s3_text_close(&copy);
    return error;
}

/* Checks the signature as the gateway does. An unsigned request is denied. *ret_chain is set on success. */
static inline enum s3_code authenticate(struct s3_head *head, uint64_t now_s, const char *secret,
                                        struct s3_chain *ret_chain)
{
    struct s3_signing_key key = {0};
    struct s3_signature signature;
    const enum s3_code code = s3_signature_parse(head, now_s, &signature).code;

    if (code != S3_OK || signature.kind == S3_UNSIGNED)
        return code != S3_OK ? code : S3_ACCESS_DENIED;
    if (strcmp(signature.key, EXAMPLE_KEY) != 0)
        return S3_UNKNOWN_KEY;
    if (!s3_signature_is_valid(&signature, head, secret, &key))
        return S3_BAD_SIGNATURE;
    s3_chain_init(ret_chain, &signature, &key);
    return s3_head_adopt_parameters(head).code;
}

static inline void append_to_text(void *text, const uint8_t *bytes, size_t count)
{
    s3_text_add_bytes(text, bytes, count);
}

#endif
