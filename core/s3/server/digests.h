/*
 * digests.h - the MD5 of small files that were not stored through S3, which is their ETag.
 *
 * Sync tools compare only the sizes of objects with any other ETag. The gateway reads such a file when it first needs
 * the ETag, so writers pay nothing. Results are cached by file ID, whose bytes never change.
 */
#ifndef DFS_CORE_S3_SERVER_DIGESTS_H
#define DFS_CORE_S3_SERVER_DIGESTS_H

#include "core/s3/format/object.h"
#include "core/s3/server/gateway.h"

/* Of the largest such file. A page of a listing may have to read a thousand of them. */
#define S3_DIGEST_PIECES_MAX 4

struct s3_digest;
/* After OK, digest->md5 is set. The struct may be started again or freed. */
typedef void (*s3_digest_done)(struct s3_digest *digest, const struct dfs_client_result *result);

/* The reading of one file. All zeros is one that is not running. */
struct s3_digest {
    struct s3_call call;
    struct s3_hash hash;
    struct dfs_s3 *s3;
    struct dfs_id file;
    s3_digest_done done;
    uint8_t md5[S3_MD5_BYTES];
};

/* Gives the object its MD5 if that is its ETag, and is cached. Returns whether the file has to be read for it. */
bool s3_digest_is_missing(const struct dfs_s3 *s3, struct s3_object *object, const struct dfs_w_item *item);

void s3_digest_start(struct s3_digest *digest, struct dfs_s3 *s3, struct s3_client *client, const char *path,
                     const struct dfs_w_item *item, s3_digest_done done);
/* `done` is not called. Harmless if it is not running. */
void s3_digest_cancel(struct s3_digest *digest);

/* Whether a read has failed because the file was replaced or moved after its lookup. */
bool s3_digest_was_overtaken(const struct dfs_client_result *result);

#endif
