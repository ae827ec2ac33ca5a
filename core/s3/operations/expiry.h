/*
 * expiry.h - applies the lifecycle rules of one bucket, first to its objects and then to its uploads.
 *
 * For each page it lists the files, reads the rules again, and then removes those that are due and unchanged. So a
 * new write survives, and gateways need no coordination.
 */
#ifndef DFS_CORE_S3_OPERATIONS_EXPIRY_H
#define DFS_CORE_S3_OPERATIONS_EXPIRY_H

#include "core/s3/server/gateway.h"

/* `failure`: why some may be left, as a static text; NULL: none. It is never called at once. */
typedef void (*s3_expiry_done)(void *ctx, const char *failure);

struct s3_expiry *s3_expiry_new(struct dfs_s3 *s3, struct s3_setting *lifecycle, s3_expiry_done done, void *ctx);
void s3_expiry_free(struct s3_expiry *expiry); /* at any time; NULL is fine */

#endif
