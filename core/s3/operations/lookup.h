/* lookup.h - steps that many operations share. Each fails the exchange, or calls `then`. */
#ifndef DFS_CORE_S3_OPERATIONS_LOOKUP_H
#define DFS_CORE_S3_OPERATIONS_LOOKUP_H

#include "core/s3/server/exchange.h"

/* An operation starts over at most so often because another request has interfered. */
#define S3_TRIES_MAX 4

/* What the answer to an s3_look_request says. Only a regular file or an explicit directory exists. false: the lookup
 * has failed. */
[[nodiscard]] bool s3_found_read(struct s3_found *found, const struct dfs_client_result *result);

/* Whether the ETag of exchange->found is an MD5 that is not cached (server/digests.h). Otherwise it is now final. */
bool s3_found_lacks_etag(struct s3_exchange *exchange);

/* Sets exchange->found. The caller keeps `path`. */
void s3_look(struct s3_exchange *exchange, const char *path, bool is_directory, s3_then then);
/* The same for the version with this code; 0: the latest. */
void s3_look_version(struct s3_exchange *exchange, const struct s3_place *place, uint64_t code, s3_then then);
/* The same for what the request names. */
void s3_look_object(struct s3_exchange *exchange, s3_then then);
/* Sets exchange->bucket_entry and exchange->versioning, or fails with NoSuchBucket. */
void s3_look_bucket(struct s3_exchange *exchange, const struct s3_place *place, s3_then then);
/* Fails with NoSuchBucket, or as the last lookup requires: NoSuchKey, NoSuchVersion, or 405 for a delete marker. */
void s3_fail_absent(struct s3_exchange *exchange, const struct s3_place *place);

/* Gives the version that the request names this property of the target, and responds. */
void s3_set_property(struct s3_exchange *exchange, enum s3_property property);

/* Sets the target's precondition, so that the commit succeeds only while the request's conditions hold. */
void s3_check_conditions(struct s3_exchange *exchange, s3_then then);
/* A commit of the target at the exchange's place. It points into the exchange and the two arrays. */
struct dfs_client_put s3_target_put(const struct s3_exchange *exchange, char bucket[S3_PATH_BYTES],
                                    struct dfs_w_property properties[S3_PROPERTY_COUNT]);
/* That commit has failed. */
void s3_fail_commit(struct s3_exchange *exchange, const struct dfs_client_result *result);
/* Adds the header with the ID of the version that was committed. */
void s3_target_add_version(struct s3_exchange *exchange, const struct dfs_client_result *result);
/* Takes the target's headers, tags and locks from the request. false: the exchange has failed. */
[[nodiscard]] bool s3_target_describe(struct s3_exchange *exchange);
/* The ETag of the target after its commit. */
void s3_target_etag(const struct s3_exchange *exchange, const struct dfs_client_result *result,
                    char ret_etag[S3_ETAG_BYTES]);

#endif
