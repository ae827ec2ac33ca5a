/*
 * budget.h - memory and slots that the blocks of all commands share.
 *
 * A block reserves memory and takes a slot before it starts. So a block that has started never waits for the buffers of another one, and
 * `parallel` blocks at most are under way.
 */
#ifndef DFS_CORE_CLIENT_BUDGET_H
#define DFS_CORE_CLIENT_BUDGET_H

#include "core/base/buf.h"
#include "core/client/client.h"

struct client_budget {
    struct dfs_buf_pool pool;
    uint32_t frame_bytes; /* of the frames that the client sends: whole chunks */
    uint32_t slots;       /* taken */
    uint32_t slots_max;
    uint32_t surplus_room; /* surplus.h */
    size_t reserved_bytes;
    size_t kept_bytes;       /* of the pool, for buffers that the host keeps; no block reserves them */
    struct dfs_list waiters; /* client_buffer_waiter */
    struct dfs_buf_waiter pool_waiter;
    bool has_room; /* a buffer came back while somebody waited */
    struct dfs_buf_pool zeros_pool;
    struct dfs_buf *zeros; /* NULL until a hole is read */
};

/* A block that found the pool empty. */
struct client_buffer_waiter {
    struct dfs_list link; /* budget->waiters */
    void (*resume)(struct client_buffer_waiter *waiter);
};

void dfs_client_budget_init(struct client_budget *budget, const struct dfs_client_config *config);
void dfs_client_budget_close(struct client_budget *budget); /* no block may be under way, no buffer referenced */

/* Slots. A block that waits for a server gives its slot back, and takes it again afterwards even if none is free: few blocks wait. */
bool dfs_client_slot_is_free(const struct client_budget *budget);
void dfs_client_slot_take(struct client_budget *budget);
void dfs_client_slot_give(struct client_budget *budget);

/* Enlarges the pool if it can never hold `bytes` at once. */
void dfs_client_budget_fit(struct client_budget *budget, size_t bytes);
/* Reserves `bytes` of the pool. false: they are not free now. A block that is alone always gets its memory. */
bool dfs_client_reserve(struct client_budget *budget, size_t bytes);
void dfs_client_unreserve(struct client_budget *budget, size_t bytes);
size_t
dfs_client_reserve_max(const struct client_budget *budget); /* the most that several blocks can reserve together */

/* Memory of the pool that `bytes` of a block take, in buffers of at most frame_bytes. */
size_t dfs_client_cost(const struct client_budget *budget, uint32_t bytes);

/* A buffer of `bytes`, its count set. NULL: the pool is empty, and dfs_client_buffers_resume calls waiter->resume when it has room. */
struct dfs_buf *dfs_client_buffer_new(struct client_budget *budget, uint32_t bytes,
                                      struct client_buffer_waiter *waiter);

/* At the end of a step: each block that waits for a buffer gets one try, if the pool has room again. */
void dfs_client_buffers_resume(struct client_budget *budget);

/* A buffer of zeros that all holes share, outside the budget. It belongs to the budget; nobody may write to it. */
struct dfs_buf *dfs_client_zeros(struct client_budget *budget);

#endif
