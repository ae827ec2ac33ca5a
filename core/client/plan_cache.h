/*
 * plan_cache.h - recent pages of GET_PLAN by file ID and offset, so that a range of an open file costs one round trip.
 *
 * The bytes of a file ID never change, so a stale page can fail a read, but never falsify it. The block then asks for a
 * new plan, as it does without the cache. Pages are valid for one token only.
 */
#ifndef DFS_CORE_CLIENT_PLAN_CACHE_H
#define DFS_CORE_CLIENT_PLAN_CACHE_H

#include "core/base/avl.h"
#include "core/base/list.h"
#include "core/client/timer.h"
#include "core/wire/message.h"

/* Bounds how long a reader ignores new replicas, or that its file was moved out of the account's scope. */
#define CLIENT_PLAN_KEEP_NS (10 * DFS_SECONDS)

struct client_plan_cache {
    struct dfs_avl by_end;  /* no page lies within another */
    struct dfs_list by_age; /* oldest first */
    struct client_timer timer;
    uint32_t blocks;
    uint32_t blocks_max;
};

void dfs_client_plans_init(struct client_plan_cache *cache, struct client_clock *clock, uint32_t blocks_max);
void dfs_client_plans_clear(struct client_plan_cache *cache);

/* Copies a page that has been validated. */
void dfs_client_plans_add(struct client_plan_cache *cache, const struct dfs_m_get_plan *plan);
void dfs_client_plans_forget(struct client_plan_cache *cache, const struct dfs_id *file);
bool dfs_client_plans_have(const struct client_plan_cache *cache, const struct dfs_id *file);

/* The page that has byte `first`, cut to the range first..last. Its lists are valid until the cache changes. */
[[nodiscard]] bool dfs_client_plans_find(const struct client_plan_cache *cache, const struct dfs_id *file,
                                         uint64_t first, uint64_t last, struct dfs_m_get_plan *ret_plan);

#endif
