/* lifecycle.h - the rules by which a bucket's objects and multipart uploads expire. */
#ifndef DFS_CORE_S3_RULES_LIFECYCLE_H
#define DFS_CORE_S3_RULES_LIFECYCLE_H

#include "core/base/time.h"
#include "core/s3/format/xml.h"

/* It has only the rules that are enabled. */
struct s3_lifecycle {
    struct s3_lifecycle_rule *rules;
    size_t count;
    uint64_t upload_days; /* the least of all rules; 0: none ends uploads */
};

/* Rewrites a valid document, so that each rule has an ID. Close *ret_lifecycle in any case. An error's message is kept
 * in `message`. */
struct s3_error s3_lifecycle_parse(struct s3_text *document, uint64_t salt, struct s3_lifecycle *ret_lifecycle,
                                   struct s3_text *message);
void s3_lifecycle_close(struct s3_lifecycle *lifecycle);

/* The prefixes under which objects can expire, in order and without overlaps. `previous` NULL: the first. NULL: there
 * is no other. */
const char *s3_lifecycle_next_prefix(const struct s3_lifecycle *lifecycle, const char *previous);

enum s3_candidate_kind { S3_CURRENT_VERSION, S3_OLD_VERSION, S3_LONE_MARKER, S3_UPLOAD };

struct s3_candidate {
    const char *key;  /* as it is stored, like those prefixes */
    const char *tags; /* as in the property s3.tags */
    uint64_t size_bytes;
    dfs_wall_ns arrived_at; /* for an old version: that of its successor */
    enum s3_candidate_kind kind;
    uint64_t newer; /* old versions of its key, without delete markers */
};

/* A rule's days count from the first midnight after the arrival, as in Amazon S3. */
bool s3_lifecycle_is_due(const struct s3_lifecycle *lifecycle, const struct s3_candidate *candidate, dfs_wall_ns now,
                         dfs_duration_ns day_ns);

#endif
