#include "core/base/buf.h"

#include "core/base/assert.h"
#include "core/base/limits.h"
#include "core/base/mem.h"

#define CLASS_BYTES_MIN 512u
#define PAGE_BYTES 4096u
#define LINE_BYTES 64u /* of the cache */

/*
 * Buffers up to this size are freed at once. The allocator hands out again what was freed last, which is still in the
 * processor's cache. The simulator has many machines in one process, and a free list in each of them would lose that.
 * Larger buffers cost more to make and are kept.
 */
#define SMALL_BYTES 8192u

static_assert(CLASS_BYTES_MIN << (DFS_BUF_CLASSES - 1) == DFS_FRAME_BULK_BYTES_MAX,
              "the largest buffer size must equal the maximum frame size");
static_assert(DFS_BULK_SLACK_BYTES % PAGE_BYTES == 0, "DFS_BULK_SLACK_BYTES must be a multiple of the page size");

/* The smallest class with room for `bytes`. */
static uint32_t class_for(size_t bytes)
{
    uint32_t class_index = 0;

    DFS_ASSERT(bytes <= DFS_FRAME_BULK_BYTES_MAX);
    while ((size_t)CLASS_BYTES_MIN << class_index < bytes)
        class_index++;
    return class_index;
}

/* The room in a buffer of a class, and what it counts against the pool's limit. */
static size_t class_capacity(uint32_t class_index)
{
    return ((size_t)CLASS_BYTES_MIN << class_index) + DFS_BULK_SLACK_BYTES;
}

void dfs_buf_pool_init(struct dfs_buf_pool *pool, size_t bytes_max)
{
    *pool = (struct dfs_buf_pool){.bytes_max = bytes_max};
    for (size_t i = 0; i < DFS_BUF_CLASSES; i++)
        dfs_list_init(&pool->free[i]);
    dfs_list_init(&pool->waiters);
}

/* Allocates struct and bytes as one piece and aligns the bytes here. An aligned allocation takes far longer, and a
 * small buffer lives for one message only. */
static struct dfs_buf *make_buffer(struct dfs_buf_pool *pool, uint32_t class_index)
{
    const size_t capacity = class_capacity(class_index);
    const size_t alignment = capacity - DFS_BULK_SLACK_BYTES >= PAGE_BYTES ? PAGE_BYTES : LINE_BYTES;
    struct dfs_buf *buf = dfs_alloc(sizeof *buf + alignment - 1 + capacity);
    uint8_t *bytes = (uint8_t *)(buf + 1);

    bytes += -(uintptr_t)bytes & (alignment - 1);
    *buf = (struct dfs_buf){.pool = pool, .bytes = bytes, .capacity = capacity, .class_index = class_index};
    dfs_list_init(&buf->link);
    return buf;
}

/* Takes the kept buffer of the class that came back last, because its bytes are the likeliest to be cached. NULL: none
 * is kept. */
static struct dfs_buf *take_kept(struct dfs_buf_pool *pool, uint32_t class_index)
{
    struct dfs_list *link = dfs_list_pop(&pool->free[class_index]);
    struct dfs_buf *buf;

    if (link == NULL)
        return NULL;
    buf = dfs_container_of(link, struct dfs_buf, link);
    pool->bytes_kept -= buf->capacity;
    return buf;
}

/* Frees one kept buffer of the largest class that has any, so that few calls free much room. */
static void free_kept(struct dfs_buf_pool *pool)
{
    struct dfs_buf *buf = NULL;

    for (uint32_t i = DFS_BUF_CLASSES; buf == NULL && i-- > 0;)
        buf = take_kept(pool, i);
    DFS_ASSERT(buf != NULL);
    dfs_free(buf);
}

void dfs_buf_pool_close(struct dfs_buf_pool *pool)
{
    DFS_ASSERT(pool->bytes_out == 0);
    while (pool->bytes_kept > 0)
        free_kept(pool);
    while (dfs_list_pop(&pool->waiters) != NULL)
        continue;
}

static bool fits(const struct dfs_buf_pool *pool, size_t used, size_t capacity)
{
    return capacity <= pool->bytes_max && used <= pool->bytes_max - capacity;
}

struct dfs_buf *dfs_buf_new(struct dfs_buf_pool *pool, size_t bytes)
{
    return fits(pool, pool->bytes_out, class_capacity(class_for(bytes))) ? dfs_buf_new_forced(pool, bytes) : NULL;
}

struct dfs_buf *dfs_buf_new_forced(struct dfs_buf_pool *pool, size_t bytes)
{
    const uint32_t class_index = class_for(bytes);
    const size_t capacity = class_capacity(class_index);
    struct dfs_buf *buf = take_kept(pool, class_index);

    if (buf == NULL) {
        while (pool->bytes_kept > 0 && !fits(pool, pool->bytes_out + pool->bytes_kept, capacity))
            free_kept(pool);
        buf = make_buffer(pool, class_index);
    }
    pool->bytes_out += capacity;
    if (pool->bytes_peak < pool->bytes_out)
        pool->bytes_peak = pool->bytes_out;
    buf->count = 0;
    buf->references = 1;
    buf->is_sealed = false;
    buf->is_checked = false;
    return buf;
}

/* Calls each waiter of this moment once. A waiter that waits again during its call waits for the next buffer. */
static void call_waiters(struct dfs_buf_pool *pool)
{
    struct dfs_list called;
    struct dfs_list *link;

    if (dfs_list_empty(&pool->waiters))
        return;
    dfs_list_insert(&pool->waiters, &called);
    dfs_list_remove(&pool->waiters); /* `called` is the head of the list now, and the pool's own is empty */
    while ((link = dfs_list_pop(&called)) != NULL) {
        struct dfs_buf_waiter *waiter = dfs_container_of(link, struct dfs_buf_waiter, link);

        waiter->ready(waiter);
    }
}

void dfs_buf_unref(struct dfs_buf *buf)
{
    struct dfs_buf_pool *pool;

    if (buf == NULL)
        return;
    DFS_ASSERT(buf->references > 0);
    if (--buf->references > 0)
        return;
    DFS_ASSERT(!dfs_list_linked(&buf->link)); /* otherwise it is still in a list of its holder */
    pool = buf->pool;
    pool->bytes_out -= buf->capacity;
    if (buf->capacity <= SMALL_BYTES || !fits(pool, pool->bytes_out + pool->bytes_kept, buf->capacity)) {
        dfs_free(buf);
    } else {
        pool->bytes_kept += buf->capacity;
        dfs_list_push_front(&pool->free[buf->class_index], &buf->link);
    }
    call_waiters(pool);
}

void dfs_buf_pool_wait(struct dfs_buf_pool *pool, struct dfs_buf_waiter *waiter)
{
    if (!dfs_list_linked(&waiter->link))
        dfs_list_push(&pool->waiters, &waiter->link);
}

void dfs_buf_pool_unwait(struct dfs_buf_waiter *waiter)
{
    dfs_list_remove(&waiter->link);
}
