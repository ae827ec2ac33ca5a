/*
 * janitor.h - removes the parts of uploads that have ended, and uploads that have expired, with the gateway's own
 * account. It removes a part only after it has seen that the upload's file is gone. A periodic sweep of all uploads
 * finds what a crash or an error has left.
 */
#ifndef DFS_CORE_S3_OPERATIONS_JANITOR_H
#define DFS_CORE_S3_OPERATIONS_JANITOR_H

#include "core/s3/operations/upload.h"

struct s3_janitor *s3_janitor_new(struct dfs_s3 *s3);
void s3_janitor_free(struct s3_janitor *janitor);

/* Sweeps soon, and then periodically. The gateway must have its login. */
void s3_janitor_start(struct s3_janitor *janitor);
/* The upload may have ended. */
void s3_janitor_purge(struct s3_janitor *janitor, const struct s3_upload *upload);
/* The bucket with this inode was deleted, which ends the uploads of all accounts. If this fails, they expire. */
void s3_janitor_purge_bucket(struct s3_janitor *janitor, uint64_t bucket);
/* Jobs that are running or waiting. */
uint32_t s3_janitor_jobs(const struct s3_janitor *janitor);

/* The inode of the bucket, if this is the path of an upload's file; otherwise 0. */
uint64_t s3_upload_file_bucket(const char *path);

#endif
