/* cross_origin.h - the CORS headers of a response. A bucket's rules replace the gateway's cors_origins. */
#ifndef DFS_CORE_S3_RULES_CROSS_ORIGIN_H
#define DFS_CORE_S3_RULES_CROSS_ORIGIN_H

#include "core/s3/format/head.h"
#include "core/s3/rules/setting.h"

struct s3_cors_request {
    const struct s3_head *head;
    const struct s3_setting *rules; /* of the bucket; NULL: it has none, or the request has no Origin */
    const char *origins;            /* cors_origins */
};

/* Whether the request, or the one that this preflight announces, is allowed for its Origin. */
bool s3_origin_is_allowed(const struct s3_cors_request *request);
/* `header` has all other fields, as terminated names and values. Returns how many it adds. */
size_t s3_add_cors_fields(const struct s3_cors_request *request, struct s3_text *header);

#endif
