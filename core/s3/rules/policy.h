/* policy.h - a bucket policy: what everybody may do with the bucket and its keys. */
#ifndef DFS_CORE_S3_RULES_POLICY_H
#define DFS_CORE_S3_RULES_POLICY_H

#include "core/s3/format/error.h"
#include "core/s3/format/text.h"

/* X(NAME, its name without "s3:") */
#define S3_ACTION_MAP(X) \
    X(LOCATE, "GetBucketLocation") \
    X(LIST, "ListBucket") \
    X(LIST_VERSIONS, "ListBucketVersions") \
    X(LIST_UPLOADS, "ListBucketMultipartUploads") \
    X(GET, "GetObject") \
    X(GET_ACL, "GetObjectAcl") \
    X(GET_ATTRIBUTES, "GetObjectAttributes") \
    X(GET_TAGS, "GetObjectTagging") \
    X(GET_VERSION, "GetObjectVersion") \
    X(LIST_PARTS, "ListMultipartUploadParts") \
    X(PUT, "PutObject") \
    X(PUT_ACL, "PutObjectAcl") \
    X(PUT_TAGS, "PutObjectTagging") \
    X(DELETE, "DeleteObject") \
    X(DELETE_TAGS, "DeleteObjectTagging") \
    X(ABORT, "AbortMultipartUpload")

/* Those before S3_MAY_GET are for the bucket, and those from S3_MAY_PUT on change something. */
enum s3_action {
    S3_NO_ACTION, /* no policy grants it */
#define X(name, text) S3_MAY_##name,
    S3_ACTION_MAP(X)
#undef X
        S3_ACTION_COUNT
};

/* Sets of actions. */
#define S3_ACTIONS(from, to) ((1u << (to)) - (1u << (from)))
#define S3_ALL_ACTIONS S3_ACTIONS(S3_MAY_LOCATE, S3_ACTION_COUNT)
#define S3_WRITING_ACTIONS S3_ACTIONS(S3_MAY_PUT, S3_ACTION_COUNT)
#define S3_READING_ACTIONS (S3_ACTIONS(S3_MAY_LIST, S3_MAY_LIST_UPLOADS) | S3_ACTIONS(S3_MAY_GET, S3_MAY_LIST_PARTS))

/* All zeros grants nothing. */
struct s3_policy {
    struct s3_permission *permissions;
    size_t count;
    uint32_t actions; /* that it grants for anything */
};

/* Close *ret_policy in any case. An error's message is kept in `message`. */
struct s3_error s3_policy_parse(const struct s3_text *document, const char *bucket, struct s3_policy *ret_policy,
                                struct s3_text *message);
void s3_policy_close(struct s3_policy *policy);

/* `key`: for an action on the bucket, the prefix of the listing. NULL: whether it does for any key. */
bool s3_policy_allows(const struct s3_policy *policy, enum s3_action action, const char *key);

#endif
