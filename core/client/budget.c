/* Memory and slots of the blocks under way. */
#include "core/client/budget.h"

#include "core/base/assert.h"

#include <string.h>

/* Frames that no block has reserved memory for: one that arrives for an abandoned stream, one that is being received. */
#define HEADROOM_FRAMES 2

/* A buffer has a power of two of bytes, and its slack. */
static size_t buffer_cost(uint32_t bytes)
{
    size_t cost = 512;

    while (cost < bytes)
        cost *= 2;
    return cost + DFS_BULK_SLACK_BYTES;
}

/* Whole chunks, because servers verify whole chunks; and so small that a few frames fit into the pool. */
static uint32_t frame_bytes_of(const struct dfs_client_config *config)
{
    uint32_t chunks = config->frame_bytes / DFS_CHUNK_BYTES;

    if (chunks > DFS_CHUNKS_PER_FRAME_MAX)
        chunks = DFS_CHUNKS_PER_FRAME_MAX;
    while (chunks > 1 && buffer_cost(chunks * DFS_CHUNK_BYTES) * (HEADROOM_FRAMES + 2) > config->pool_bytes)
        chunks /= 2;
    return (chunks > 0 ? chunks : 1) * DFS_CHUNK_BYTES;
}

static void on_pool_room(struct dfs_buf_waiter *waiter)
{
    dfs_container_of(waiter, struct client_budget, pool_waiter)->has_room = true;
}

void dfs_client_budget_init(struct client_budget *budget, const struct dfs_client_config *config)
{
    DFS_ASSERT(config->frame_bytes > 0 && config->parallel > 0);
    budget->frame_bytes = frame_bytes_of(config);
    budget->slots_max = config->parallel;
    budget->surplus_room = config->bounds.surplus;
    budget->kept_bytes = config->kept_bytes;
    dfs_buf_pool_init(&budget->pool, config->pool_bytes + config->kept_bytes);
    dfs_buf_waiter_init(&budget->pool_waiter, on_pool_room);
    dfs_list_init(&budget->waiters);
    dfs_buf_pool_init(&budget->zeros_pool, buffer_cost(DFS_CHUNK_BYTES));
}

void dfs_client_budget_close(struct client_budget *budget)
{
    DFS_ASSERT(budget->slots == 0 && budget->reserved_bytes == 0 && dfs_list_empty(&budget->waiters));
    dfs_buf_pool_unwait(&budget->pool_waiter);
    dfs_buf_pool_close(&budget->pool);
    dfs_buf_unref(budget->zeros);
    dfs_buf_pool_close(&budget->zeros_pool);
}

/* Slots and reservations ------------------------------------------------------------------------------------------------------ */

bool dfs_client_slot_is_free(const struct client_budget *budget)
{
    return budget->slots < budget->slots_max;
}

void dfs_client_slot_take(struct client_budget *budget)
{
    budget->slots++;
}

void dfs_client_slot_give(struct client_budget *budget)
{
    DFS_ASSERT(budget->slots > 0);
    budget->slots--;
}

size_t dfs_client_reserve_max(const struct client_budget *budget)
{
    const size_t headroom = HEADROOM_FRAMES * buffer_cost(budget->frame_bytes) + budget->kept_bytes;

    return budget->pool.bytes_max > headroom ? budget->pool.bytes_max - headroom : 0;
}

void dfs_client_budget_fit(struct client_budget *budget, size_t bytes)
{
    const size_t max = dfs_client_reserve_max(budget);

    if (bytes > max)
        budget->pool.bytes_max += bytes - max;
}

bool dfs_client_reserve(struct client_budget *budget, size_t bytes)
{
    const size_t max = dfs_client_reserve_max(budget);

    if (bytes > 0 && budget->reserved_bytes > 0 && (bytes > max || budget->reserved_bytes > max - bytes))
        return false;
    budget->reserved_bytes += bytes;
    return true;
}

void dfs_client_unreserve(struct client_budget *budget, size_t bytes)
{
    DFS_ASSERT(budget->reserved_bytes >= bytes);
    budget->reserved_bytes -= bytes;
}

size_t dfs_client_cost(const struct client_budget *budget, uint32_t bytes)
{
    const uint32_t whole = bytes / budget->frame_bytes;
    const uint32_t rest = bytes % budget->frame_bytes;

    return whole * buffer_cost(budget->frame_bytes) + (rest > 0 ? buffer_cost(rest) : 0);
}

/* Buffers ---------------------------------------------------------------------------------------------------------------------- */

struct dfs_buf *dfs_client_buffer_new(struct client_budget *budget, uint32_t bytes, struct client_buffer_waiter *waiter)
{
    struct dfs_buf *buf = dfs_buf_new(&budget->pool, bytes);

    if (buf != NULL) {
        buf->count = bytes;
        return buf;
    }
    if (!dfs_list_linked(&waiter->link))
        dfs_list_push(&budget->waiters, &waiter->link);
    dfs_buf_pool_wait(&budget->pool, &budget->pool_waiter);
    return NULL;
}

void dfs_client_buffers_resume(struct client_budget *budget)
{
    struct dfs_list resumed;
    struct dfs_list *at;

    if (!budget->has_room)
        return;
    budget->has_room = false;
    /* A block that finds no buffer joins budget->waiters again. */
    dfs_list_init(&resumed);
    while ((at = dfs_list_pop(&budget->waiters)) != NULL)
        dfs_list_push(&resumed, at);
    while ((at = dfs_list_pop(&resumed)) != NULL) {
        struct client_buffer_waiter *waiter = dfs_container_of(at, struct client_buffer_waiter, link);

        waiter->resume(waiter);
    }
}

struct dfs_buf *dfs_client_zeros(struct client_budget *budget)
{
    if (budget->zeros == NULL) {
        budget->zeros = dfs_buf_new(&budget->zeros_pool, DFS_CHUNK_BYTES);
        DFS_ASSERT(budget->zeros != NULL);
        budget->zeros->count = DFS_CHUNK_BYTES;
        memset(budget->zeros->bytes, 0, DFS_CHUNK_BYTES);
    }
    return budget->zeros;
}
