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

static void widen(struct s3_spool *spool, uint32_t window)
{
    DFS_ASSERT(spool->window == 1);
    spool->pieces = dfs_realloc_array(spool->pieces, window, sizeof(struct dfs_buf *));
    for (uint32_t i = 1; i < window; i++)
        spool->pieces[i] = NULL;
    spool->window = window;
    spool->share->reserved_bytes += reservation_of(spool, window);
    spool->buffers->reserved_bytes += reservation_of(spool, window);
}

static void grant(struct s3_buffers *buffers)
{
    buffers->round++;
    dfs_list_each(at, &buffers->waiting)
    {
        struct s3_spool *spool = dfs_container_of(at, struct s3_spool, link);
        const uint64_t bytes = reservation_of(spool, spool->wanted);

        if (spool->share->reserved_bytes + bytes > buffers->reservable_bytes / 2)
            spool->share->refused_in_round = buffers->round;
        if (spool->share->refused_in_round == buffers->round)
            continue;
        if (buffers->reserved_bytes + bytes > buffers->reservable_bytes)
            return;
        dfs_list_remove(at);
        widen(spool, spool->wanted);
        spool->granted(spool);
    }
}

void s3_spool_reserve(struct s3_spool *spool, uint64_t bytes, void (*granted)(struct s3_spool *spool))
{
    DFS_ASSERT(!s3_spool_is_waiting(spool));
    spool->wanted = pieces_for(spool->buffers->piece_bytes, bytes);
    spool->granted = granted;
    dfs_list_push(&spool->buffers->waiting, &spool->link);
    grant(spool->buffers);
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
    widen(spool, window);
    return true;
}

bool s3_spool_is_waiting(const struct s3_spool *spool)
{
    return spool->buffers != NULL && dfs_list_linked(&spool->link);
}

void s3_spool_stop_waiting(struct s3_spool *spool)
{
    if (!s3_spool_is_waiting(spool))
        return;
    dfs_list_remove(&spool->link);
    grant(spool->buffers);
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
    const bool frees_room = spool->window > 1 || s3_spool_is_waiting(spool);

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
