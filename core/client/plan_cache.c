#include "core/client/plan_cache.h"

#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/wire/value.h"

#include <string.h>

struct cached {
    struct dfs_avl_node at;
    struct dfs_list link;
    struct dfs_id file;
    uint64_t end;
    dfs_time_ns expires_at;
    struct dfs_m_get_plan *plan;
};

static int by_end(const struct dfs_avl_node *left, const struct dfs_avl_node *right)
{
    const struct cached *a = dfs_container_of_const(left, struct cached, at);
    const struct cached *b = dfs_container_of_const(right, struct cached, at);
    const int order = memcmp(&a->file, &b->file, sizeof a->file);

    return order != 0 ? order : (a->end > b->end) - (a->end < b->end);
}

static struct cached *page_of(struct dfs_avl_node *at, const struct dfs_id *file)
{
    struct cached *page = at == NULL ? NULL : dfs_container_of(at, struct cached, at);

    return page != NULL && dfs_id_equal(&page->file, file) ? page : NULL;
}

/* The file's first page that ends after this byte, or NULL. */
static struct cached *page_from(const struct client_plan_cache *cache, const struct dfs_id *file, uint64_t offset)
{
    const struct cached probe = {.file = *file, .end = offset + 1};

    return page_of(dfs_avl_at_least(&cache->by_end, &probe.at), file);
}

static struct cached *oldest(const struct client_plan_cache *cache)
{
    return dfs_container_of(cache->by_age.next, struct cached, link);
}

static uint32_t weight_of(const struct dfs_m_get_plan *plan)
{
    return plan->plan_count > 0 ? plan->plan_count : 1;
}

static void page_free(struct client_plan_cache *cache, struct cached *page)
{
    cache->blocks -= weight_of(page->plan);
    dfs_avl_remove(&cache->by_end, &page->at);
    dfs_list_remove(&page->link);
    if (page->plan->seals_count > 0)
        dfs_wipe(page->plan->seals, page->plan->seals_count * sizeof *page->plan->seals);
    dfs_free(page->plan);
    dfs_free(page);
}

static void on_timer(struct client_timer *timer)
{
    struct client_plan_cache *cache = dfs_container_of(timer, struct client_plan_cache, timer);

    while (cache->blocks > 0 && oldest(cache)->expires_at <= timer->clock->now)
        page_free(cache, oldest(cache));
    if (cache->blocks > 0)
        dfs_client_timer_set(timer, oldest(cache)->expires_at);
}

void dfs_client_plans_init(struct client_plan_cache *cache, struct client_clock *clock, uint32_t blocks_max)
{
    *cache = (struct client_plan_cache){.blocks_max = blocks_max};
    dfs_avl_init(&cache->by_end, by_end);
    dfs_list_init(&cache->by_age);
    dfs_client_timer_init(&cache->timer, clock, on_timer);
}

void dfs_client_plans_clear(struct client_plan_cache *cache)
{
    while (cache->blocks > 0)
        page_free(cache, oldest(cache));
    dfs_client_timer_stop(&cache->timer);
}

void dfs_client_plans_forget(struct client_plan_cache *cache, const struct dfs_id *file)
{
    struct cached *page;

    while ((page = page_from(cache, file, 0)) != NULL)
        page_free(cache, page);
}

bool dfs_client_plans_have(const struct client_plan_cache *cache, const struct dfs_id *file)
{
    return page_from(cache, file, 0) != NULL;
}

/* Drops the pages that lie within the range, or contain it. */
static void drop_nested(struct client_plan_cache *cache, const struct dfs_id *file, uint64_t from, uint64_t end)
{
    struct cached *page = page_from(cache, file, from);

    while (page != NULL && page->plan->first_offset < end) {
        struct cached *next = page_of(dfs_avl_next(&page->at), file);
        const uint64_t begin = page->plan->first_offset;

        if ((begin >= from && page->end <= end) || (begin <= from && page->end >= end))
            page_free(cache, page);
        page = next;
    }
}

void dfs_client_plans_add(struct client_plan_cache *cache, const struct dfs_m_get_plan *plan)
{
    uint64_t end = plan->first_offset;

    for (uint32_t i = 0; i < plan->plan_count; i++) {
        if (plan->plan[i].grant.replicas_count == 0)
            return;
        end += plan->plan[i].length_bytes;
    }
    if (plan->is_sliced != 0)
        end = plan->end_offset;
    if (end == plan->first_offset || weight_of(plan) > cache->blocks_max)
        return;
    drop_nested(cache, &plan->file, plan->first_offset, end);
    while (cache->blocks + weight_of(plan) > cache->blocks_max)
        page_free(cache, oldest(cache));
    struct cached *page = dfs_alloc(sizeof *page);

    *page = (struct cached){.file = plan->file,
                            .end = end,
                            .expires_at = cache->timer.clock->now + CLIENT_PLAN_KEEP_NS,
                            .plan = dfs_message_copy(DFS_MSG_GET_PLAN, plan)};
    (void)dfs_avl_insert(&cache->by_end, &page->at);
    dfs_list_push(&cache->by_age, &page->link);
    cache->blocks += weight_of(plan);
    dfs_client_timer_set(&cache->timer, oldest(cache)->expires_at);
}

static void keep_entries(struct dfs_m_get_plan *plan, uint32_t from, uint32_t to)
{
    if (plan->plan_count == 0)
        return;
    plan->plan += from;
    plan->plan_count = to - from;
    if (plan->seals_count > 0) {
        plan->seals += from;
        plan->seals_count = to - from;
    }
    if (plan->is_sliced != 0) {
        plan->slices += from;
        plan->slices_count = to - from;
    }
}

static void cut_blocks(struct dfs_m_get_plan *plan, uint64_t first, uint64_t last)
{
    uint32_t from = 0;

    while (plan->first_offset + plan->plan[from].length_bytes <= first)
        plan->first_offset += plan->plan[from++].length_bytes;
    uint32_t to = from;

    for (uint64_t offset = plan->first_offset; to < plan->plan_count && offset <= last; to++)
        offset += plan->plan[to].length_bytes;
    plan->first_block += from;
    keep_entries(plan, from, to);
}

/* The first slice may begin before the range. */
static void cut_slices(struct dfs_m_get_plan *plan, uint64_t first, uint64_t last)
{
    uint32_t from = 0;

    while (from < plan->plan_count && plan->slices[from].offset + plan->slices[from].length <= first)
        from++;
    uint32_t to = from;

    while (to < plan->plan_count && plan->slices[to].offset <= last)
        to++;
    plan->first_offset = first;
    if (to < plan->plan_count)
        plan->end_offset = plan->slices[to].offset;
    keep_entries(plan, from, to);
}

bool dfs_client_plans_find(const struct client_plan_cache *cache, const struct dfs_id *file, uint64_t first,
                           uint64_t last, struct dfs_m_get_plan *ret_plan)
{
    const struct cached *page = page_from(cache, file, first);

    if (page == NULL || first < page->plan->first_offset || first >= page->end)
        return false;
    *ret_plan = *page->plan;
    if (ret_plan->is_sliced != 0)
        cut_slices(ret_plan, first, last);
    else
        cut_blocks(ret_plan, first, last);
    return true;
}
