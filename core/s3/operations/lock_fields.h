/* lock_fields.h - the retention and the legal hold of a version, in the headers of requests and responses. */
#ifndef DFS_CORE_S3_OPERATIONS_LOCK_FIELDS_H
#define DFS_CORE_S3_OPERATIONS_LOCK_FIELDS_H

#include "core/s3/server/exchange.h"

#define S3_NO_LOCK_WORDS "The bucket has no object lock; enable it with PutObjectLockConfiguration."

struct dfs_retention s3_retention_of(const struct s3_object *object);
/* Fails if its date has passed. */
struct s3_error s3_set_retention(const struct s3_exchange *exchange, struct s3_object *object,
                                 struct dfs_retention retention);

/* Sets the object's locks from the request, or removes them. */
struct s3_error s3_take_locks(const struct s3_exchange *exchange, struct s3_object *object);
bool s3_has_locks(const struct s3_object *object);

/* Call this after s3_look_bucket.  false: the exchange has failed. */
[[nodiscard]] bool s3_bucket_accepts_locks(struct s3_exchange *exchange);

/* Adds those of exchange->found to the response. */
void s3_add_lock_fields(struct s3_exchange *exchange);

/* Whether the request asks to bypass governance retention. */
bool s3_bypasses_governance(const struct s3_exchange *exchange);

#endif
