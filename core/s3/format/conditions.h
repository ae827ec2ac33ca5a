/* conditions.h - conditional requests and byte ranges (RFC 9110). */
#ifndef DFS_CORE_S3_FORMAT_CONDITIONS_H
#define DFS_CORE_S3_FORMAT_CONDITIONS_H

#include "core/s3/format/head.h"

/* The values of the four headers; NULL: absent. */
struct s3_conditions {
    const char *match;
    const char *none_match;
    const char *modified_since;
    const char *unmodified_since;
};

struct s3_conditions s3_conditions_of(const struct s3_head *head);
struct s3_conditions s3_conditions_of_source(const struct s3_head *head); /* x-amz-copy-source-if-* */

/* Whether the list is "*" or names the ETag. Both may have quotes or not. */
bool s3_etag_matches(const char *list, const char *etag);

/* For an object that exists: S3_OK, S3_NOT_MODIFIED or S3_PRECONDITION_FAILED. An invalid date is ignored. */
enum s3_code s3_conditions_check(const struct s3_conditions *conditions, const char *etag, uint64_t modified_s);

struct s3_range {
    uint64_t first;
    uint64_t count;
    bool is_partial; /* the response is 206 */
};

/* `text` NULL, malformed or with several ranges: the whole object. false: the range cannot be satisfied. */
[[nodiscard]] bool s3_range_parse(const char *text, uint64_t size, struct s3_range *ret_range);
/* x-amz-copy-source-range, which must have both ends within the object. */
struct s3_error s3_range_parse_exact(const char *text, uint64_t size, struct s3_range *ret_range);

#endif
