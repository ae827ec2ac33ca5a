/* cors.h - the CORS rules of a bucket. */
#ifndef DFS_CORE_S3_RULES_CORS_H
#define DFS_CORE_S3_RULES_CORS_H

#include "core/s3/format/origins.h"
#include "core/s3/format/xml.h"

/* The lists have ", " between their items. */
struct s3_cors_rule {
    struct s3_text origins;
    struct s3_text methods;
    struct s3_text headers;
    struct s3_text exposed;
    struct s3_text max_age_s;
};

struct s3_cors {
    struct s3_cors_rule *rules;
    size_t count;
};

/* Close *ret_cors in any case. */
struct s3_error s3_cors_parse(const struct s3_text *document, uint64_t salt, struct s3_cors *ret_cors);
void s3_cors_close(struct s3_cors *cors);

/* The first rule that allows the origin, the method and each of the headers; NULL: none. */
const struct s3_cors_rule *s3_cors_find(const struct s3_cors *cors, const char *origin, const char *method,
                                        const char *headers);

#endif
