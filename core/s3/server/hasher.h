/* hasher.h - hashes a large body in the host's threads, because that is most of an upload's work. */
#ifndef DFS_CORE_S3_SERVER_HASHER_H
#define DFS_CORE_S3_SERVER_HASHER_H

#include "core/s3/format/checksum.h"
#include "core/s3/server/spool.h"

#define S3_HASHER_PIECES 16

/* It runs one job at a time. If the spool closes during a job, it outlives the spool. */
struct s3_hasher {
    struct s3_spool *spool; /* NULL: closed */
    struct s3_hash md5, sha256, checksum;
    uint64_t offset; /* the bytes before it are hashed */

    /* The job */
    struct dfs_list link; /* buffers->hashing */
    uint64_t token;
    size_t bytes; /* 0: there is none */
    uint32_t piece_bytes;
    struct dfs_buf *pieces[S3_HASHER_PIECES];
};

/* The caller fills in the hashes; closing the spool closes them. */
struct s3_hasher *s3_hasher_new(struct s3_spool *spool);
/* Called by its spool. A running job frees it later. */
void s3_hasher_close(struct s3_hasher *hasher);
/* Hashes up to `end`, or starts a job for a part of that. Unless `is_urgent`, it leaves what does not fill a job. */
void s3_hasher_advance(struct s3_hasher *hasher, const struct dfs_env *env, uint64_t end, bool is_urgent);
/* For the EV_SOURCE of a job. Returns its spool; NULL: that was closed. */
struct s3_spool *s3_hasher_on_done(struct s3_buffers *buffers, uint64_t token);

#endif
