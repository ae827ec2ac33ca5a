/*
 * spool.h - the buffered part of a body, and the memory that all bodies share.
 *
 * A spool is a window that slides over the body. At first it has room for one piece. That of an upload then grows a
 * piece at a time, but only while all that it may still need is free. So some upload can always finish, and the last
 * free memory goes to small ones.
 */
#ifndef DFS_CORE_S3_SERVER_SPOOL_H
#define DFS_CORE_S3_SERVER_SPOOL_H

#include "core/s3/s3.h"

struct s3_buffers {
    struct dfs_buf_pool pool;
    uint32_t piece_bytes;
    uint64_t reservable_bytes;
    uint64_t reserved_bytes;
    struct dfs_list waiting; /* s3_spool */
    struct dfs_list hashing; /* s3_hasher, with a job in another thread */
    uint32_t hashing_count;
    uint64_t last_token;
};

/* What one account has reserved. */
struct s3_share {
    uint64_t reserved_bytes;
};

struct s3_spool {
    struct s3_buffers *buffers; /* NULL: not initialized */
    struct s3_share *share;
    uint64_t length;     /* of the body; UINT64_MAX: not known */
    uint64_t first;      /* the number of pieces[0] */
    uint32_t window;     /* in pieces */
    uint32_t window_max; /* while it waits */
    struct dfs_buf **pieces;
    struct dfs_list link; /* buffers->waiting */
    void (*granted)(struct s3_spool *spool);
    struct s3_hasher *hasher; /* may be NULL */
};

uint64_t s3_buffers_min(const struct dfs_s3_limits *limits);
void s3_buffers_init(struct s3_buffers *buffers, const struct dfs_s3_limits *limits);
void s3_buffers_stop_granting(struct s3_buffers *buffers); /* before the gateway is freed */
void s3_buffers_close(struct s3_buffers *buffers);

void s3_spool_init(struct s3_spool *spool, struct s3_buffers *buffers, struct s3_share *share, uint64_t length);
void s3_spool_close(struct s3_spool *spool); /* harmless if it is all zeros or closed */

/* Adds a piece to a window whose upload can finish with `bytes_max`, and then calls `granted`, possibly at once. */
void s3_spool_grow(struct s3_spool *spool, uint64_t bytes_max, void (*granted)(struct s3_spool *spool));
/* Gives up the pieces after that of `offset`, which must be unwritten. */
void s3_spool_shrink(struct s3_spool *spool, uint64_t offset);
/* Half of the gateway's memory, or of the account's share, is in use. */
bool s3_spool_is_scarce(const struct s3_spool *spool);
/* For work that can also run with one piece. It fails long before the others have to wait. */
bool s3_spool_try_reserve(struct s3_spool *spool, uint64_t bytes);
bool s3_spool_is_waiting(const struct s3_spool *spool);
void s3_spool_stop_waiting(struct s3_spool *spool); /* harmless if it does not wait */

/* Whether a peer that has moved between these offsets counts as active. With a reservation it must finish a piece, so
 * that a trickle cannot hold the memory indefinitely. */
bool s3_spool_has_progressed(const struct s3_spool *spool, uint64_t from, uint64_t to);

/* The window holds the offsets from begin up to end. */
uint64_t s3_spool_begin(const struct s3_spool *spool);
uint64_t s3_spool_end(const struct s3_spool *spool);

void s3_spool_write(struct s3_spool *spool, uint64_t offset, const uint8_t *bytes, size_t count);
/* Returns the bytes at `offset`, which were written; *ret_count of them are contiguous, at most `count`. */
const uint8_t *s3_spool_at(const struct s3_spool *spool, uint64_t offset, uint64_t count, size_t *ret_count);
/* Moves the window past the pieces that end at or before `offset`. */
void s3_spool_release(struct s3_spool *spool, uint64_t offset);

#endif
