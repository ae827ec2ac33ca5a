#include "core/s3/server/spool.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/s3/server/hasher.h"

static uint64_t cost_of(uint32_t piece_bytes, uint64_t pieces)
{
    return pieces * (piece_bytes + DFS_BULK_SLACK_BYTES);
}

static uint32_t pieces_for(uint32_t piece_bytes, uint64_t bytes)
{
    return (uint32_t)dfs_max((bytes + piece_bytes - 1) / piece_bytes, 1);
}

uint64_t s3_buffers_min(const struct dfs_s3_limits *limits)
{
    const uint64_t largest = pieces_for(limits->piece_bytes, dfs_max(limits->upload_bytes, limits->download_bytes));

    return cost_of(limits->piece_bytes, limits->exchanges + 2 * largest);
}

void s3_buffers_init(struct s3_buffers *buffers, const struct dfs_s3_limits *limits)
{
    DFS_ASSERT(limits->buffer_bytes >= s3_buffers_min(limits) && limits->piece_bytes <= DFS_FRAME_BULK_BYTES_MAX);
    *buffers =
        (struct s3_buffers){.piece_bytes = limits->piece_bytes,
                            .reservable_bytes = limits->buffer_bytes - cost_of(limits->piece_bytes, limits->exchanges)};
    dfs_buf_pool_init(&buffers->pool, limits->buffer_bytes);
    dfs_list_init(&buffers->waiting);
    dfs_list_init(&buffers->hashing);
}

void s3_buffers_stop_granting(struct s3_buffers *buffers)
{
    while (dfs_list_pop(&buffers->waiting) != NULL)
        continue;
}

void s3_buffers_close(struct s3_buffers *buffers)
{
    DFS_ASSERT(buffers->reserved_bytes == 0 && dfs_list_empty(&buffers->waiting));
    dfs_list_each(at, &buffers->hashing)
    {
        (void)s3_hasher_on_done(buffers, dfs_container_of(at, struct s3_hasher, link)->token);
    }
    dfs_buf_pool_close(&buffers->pool);
}

/* Reservations ----------------------------------------------------------------------------------------------------- */

static uint64_t reservation_of(const struct s3_spool *spool, uint32_t window)
{
    return cost_of(spool->buffers->piece_bytes, window - 1);
}

static void resize(struct s3_spool *spool, uint32_t window)
{
    const uint64_t before = reservation_of(spool, spool->window);

    spool->pieces = dfs_realloc_array(spool->pieces, window, sizeof(struct dfs_buf *));
    for (uint32_t i = spool->window; i < window; i++)
        spool->pieces[i] = NULL;
    spool->window = window;
    spool->share->reserved_bytes = spool->share->reserved_bytes - before + reservation_of(spool, window);
    spool->buffers->reserved_bytes = spool->buffers->reserved_bytes - before + reservation_of(spool, window);
}

static void grant_if_safe(struct s3_spool *spool)
{
    const struct s3_buffers *buffers = spool->buffers;
    const uint64_t rest = cost_of(buffers->piece_bytes, spool->window_max - spool->window);

    if (spool->share->reserved_bytes + rest > buffers->reservable_bytes / 2 ||
        buffers->reserved_bytes + rest > buffers->reservable_bytes)
        return;
    dfs_list_remove(&spool->link);
    resize(spool, spool->window + 1);
    spool->granted(spool);
}

static void grant(struct s3_buffers *buffers)
{
    dfs_list_each(at, &buffers->waiting) grant_if_safe(dfs_container_of(at, struct s3_spool, link));
}

void s3_spool_grow(struct s3_spool *spool, uint64_t bytes_max, void (*granted)(struct s3_spool *spool))
{
    spool->window_max = pieces_for(spool->buffers->piece_bytes, bytes_max);
    spool->granted = granted;
    DFS_ASSERT(!s3_spool_is_waiting(spool) && spool->window < spool->window_max);
    dfs_list_push(&spool->buffers->waiting, &spool->link);
    grant_if_safe(spool);
}

void s3_spool_shrink(struct s3_spool *spool, uint64_t offset)
{
    const uint64_t window = offset / spool->buffers->piece_bytes - spool->first + 1;

    if (window >= spool->window)
        return;
    DFS_ASSERT(spool->pieces[window] == NULL);
    resize(spool, (uint32_t)window);
    grant(spool->buffers);
}

bool s3_spool_is_scarce(const struct s3_spool *spool)
{
    return spool->share->reserved_bytes > spool->buffers->reservable_bytes / 4 ||
           spool->buffers->reserved_bytes > spool->buffers->reservable_bytes / 2;
}

bool s3_spool_try_reserve(struct s3_spool *spool, uint64_t bytes)
{
    const struct s3_buffers *buffers = spool->buffers;
    const uint32_t window = pieces_for(buffers->piece_bytes, bytes);
    const uint64_t more = reservation_of(spool, window);

    if (spool->share->reserved_bytes > buffers->reservable_bytes / 4 ||
        spool->share->reserved_bytes + more > buffers->reservable_bytes / 2 ||
        buffers->reserved_bytes + more > buffers->reservable_bytes / 4 * 3)
        return false;
    DFS_ASSERT(spool->window == 1);
    resize(spool, window);
    return true;
}

bool s3_spool_is_waiting(const struct s3_spool *spool)
{
    return spool->buffers != NULL && dfs_list_linked(&spool->link);
}

void s3_spool_stop_waiting(struct s3_spool *spool)
{
    if (s3_spool_is_waiting(spool))
        dfs_list_remove(&spool->link);
}

void s3_spool_init(struct s3_spool *spool, struct s3_buffers *buffers, struct s3_share *share, uint64_t length)
{
    DFS_ASSERT(spool->buffers == NULL);
    *spool = (struct s3_spool){.buffers = buffers, .share = share, .length = length, .window = 1};
    spool->pieces = dfs_alloc_zero(sizeof(struct dfs_buf *));
    dfs_list_init(&spool->link);
}

void s3_spool_close(struct s3_spool *spool)
{
    struct s3_buffers *buffers = spool->buffers;

    if (buffers == NULL)
        return;
    const bool frees_room = spool->window > 1;

    if (spool->hasher != NULL)
        s3_hasher_close(spool->hasher);
    for (uint32_t i = 0; i < spool->window; i++)
        dfs_buf_unref(spool->pieces[i]);
    dfs_free(spool->pieces);
    dfs_list_remove(&spool->link);
    spool->share->reserved_bytes -= reservation_of(spool, spool->window);
    buffers->reserved_bytes -= reservation_of(spool, spool->window);
    *spool = (struct s3_spool){0};
    if (frees_room)
        grant(buffers);
}

/* Bytes ------------------------------------------------------------------------------------------------------------ */

bool s3_spool_has_progressed(const struct s3_spool *spool, uint64_t from, uint64_t to)
{
    return spool->window <= 1 || from / spool->buffers->piece_bytes != to / spool->buffers->piece_bytes;
}

uint64_t s3_spool_begin(const struct s3_spool *spool)
{
    return spool->first * spool->buffers->piece_bytes;
}

uint64_t s3_spool_end(const struct s3_spool *spool)
{
    return (spool->first + spool->window) * spool->buffers->piece_bytes;
}

void s3_spool_write(struct s3_spool *spool, uint64_t offset, const uint8_t *bytes, size_t count)
{
    const uint32_t piece_bytes = spool->buffers->piece_bytes;

    DFS_ASSERT(offset >= s3_spool_begin(spool) && offset + count <= dfs_min(s3_spool_end(spool), spool->length));
    for (size_t done = 0, part; done < count; done += part, offset += part) {
        struct dfs_buf **piece = &spool->pieces[offset / piece_bytes - spool->first];

        part = dfs_min(count - done, piece_bytes - offset % piece_bytes);
        if (*piece == NULL)
            *piece = dfs_buf_new_forced(&spool->buffers->pool, dfs_min(piece_bytes, spool->length));
        memcpy((*piece)->bytes + offset % piece_bytes, bytes + done, part);
    }
}

const uint8_t *s3_spool_at(const struct s3_spool *spool, uint64_t offset, uint64_t count, size_t *ret_count)
{
    const uint32_t piece_bytes = spool->buffers->piece_bytes;

    DFS_ASSERT(offset >= s3_spool_begin(spool) && offset < s3_spool_end(spool));
    const struct dfs_buf *piece = spool->pieces[offset / piece_bytes - spool->first];

    DFS_ASSERT(piece != NULL);
    *ret_count = dfs_min(count, piece_bytes - offset % piece_bytes);
    return piece->bytes + offset % piece_bytes;
}

void s3_spool_release(struct s3_spool *spool, uint64_t offset)
{
    const uint64_t end = offset / spool->buffers->piece_bytes;

    if (end <= spool->first)
        return;
    const uint32_t count = (uint32_t)(end - spool->first);

    DFS_ASSERT(count <= spool->window);
    for (uint32_t i = 0; i < count; i++)
        dfs_buf_unref(spool->pieces[i]);
    for (uint32_t i = 0; i < spool->window; i++)
        spool->pieces[i] = i + count < spool->window ? spool->pieces[i + count] : NULL;
    spool->first = end;
}
