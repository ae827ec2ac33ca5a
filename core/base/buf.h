/*
 * buf.h - reference-counted buffers for block bytes, from a pool of limited size.
 *
 * The transport receives block bytes into such a buffer. The same buffer is then written to disk and forwarded to the
 * next server, without a copy. Its owner fills it once; after that it is only read.
 *
 * Each machine has one pool, whose size limits the memory of the machine. When the pool is empty, no room is granted to
 * the transport, which then stops reading from its connections.
 *
 * Single-threaded: only the thread that steps the machine takes and drops references. Disk threads touch the bytes
 * only, and the event loop holds a reference for them meanwhile.
 */
#ifndef DFS_CORE_BASE_BUF_H
#define DFS_CORE_BASE_BUF_H

#include "core/base/assert.h"
#include "core/base/list.h"

#include <stddef.h>
#include <stdint.h>

#define DFS_BUF_CLASSES 12 /* 512 B ... 1 MiB, each with DFS_BULK_SLACK_BYTES on top */

struct dfs_buf_pool;

struct dfs_buf {
    struct dfs_list link; /* in the pool's free list; the holder may use it while it has the buffer */
    struct dfs_buf_pool *pool;
    uint8_t *bytes;  /* page aligned for classes of 4 KiB and more */
    size_t capacity; /* at least what was asked for, plus slack */
    size_t count;    /* bytes in use; set by the holder */
    uint32_t references;
    bool is_sealed;  /* the bytes are sealed (seal.h), so a transport may send them outside TLS; set by the holder */
    bool is_checked; /* beside is_sealed: the receiver notices every change of them, so the transport need not */
    uint32_t class_index;
};

/* A machine that found the pool empty waits here; see dfs_buf_pool_wait. */
struct dfs_buf_waiter {
    struct dfs_list link;
    void (*ready)(struct dfs_buf_waiter *waiter);
};

static inline void dfs_buf_waiter_init(struct dfs_buf_waiter *waiter, void (*ready)(struct dfs_buf_waiter *waiter))
{
    dfs_list_init(&waiter->link);
    waiter->ready = ready;
}

struct dfs_buf_pool {
    struct dfs_list waiters;
    size_t bytes_max;  /* limit of bytes_out + bytes_kept */
    size_t bytes_out;  /* in buffers with references */
    size_t bytes_kept; /* in the free lists */
    size_t bytes_peak; /* largest bytes_out so far */
    struct dfs_list free[DFS_BUF_CLASSES];
};

void dfs_buf_pool_init(struct dfs_buf_pool *pool, size_t bytes_max);

/* Frees the kept buffers and empties the list of waiters. Asserts that no buffer is in use. */
void dfs_buf_pool_close(struct dfs_buf_pool *pool);

/* Returns a buffer with one reference and room for `bytes` plus DFS_BULK_SLACK_BYTES, or NULL when the pool's limit is
 * reached. `bytes` is at most DFS_FRAME_BULK_BYTES_MAX. The contents are undefined, because each user writes before it
 * reads. */
struct dfs_buf *dfs_buf_new(struct dfs_buf_pool *pool, size_t bytes);

/* The same, but it exceeds the pool's limit rather than fail: for work that can be neither refused nor delayed. */
struct dfs_buf *dfs_buf_new_forced(struct dfs_buf_pool *pool, size_t bytes);

static inline struct dfs_buf *dfs_buf_ref(struct dfs_buf *buf)
{
    DFS_ASSERT(buf->references > 0);
    buf->references++;
    return buf;
}

/* Drops a reference; NULL is fine. With the last one the buffer returns to the pool, or is freed if it is small. It
 * must not be in a list of its holder then.
 * All waiters are called next, in the order in which they came. They must not take a buffer during the call, only note
 * that they can go on. There may not be room for all of them; a waiter that finds none waits again. */
void dfs_buf_unref(struct dfs_buf *buf);

/* Calls the waiter once when a buffer has come back; it is out of the list by then. Waiting twice is harmless, and so
 * is unwait without wait. */
void dfs_buf_pool_wait(struct dfs_buf_pool *pool, struct dfs_buf_waiter *waiter);
void dfs_buf_pool_unwait(struct dfs_buf_waiter *waiter);

#endif
