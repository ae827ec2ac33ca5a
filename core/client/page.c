/* Pages of grants: the plan stands behind the page, the replicas stand behind the plan. */
#include "core/client/page.h"

#include "core/base/assert.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/wire/grant.h"

#include <string.h>

static struct client_page *page_new(uint32_t first, uint32_t count, size_t replicas)
{
    const size_t plan_at = sizeof(struct client_page);
    const size_t replicas_at = plan_at + count * sizeof(struct dfs_w_plan_block);
    struct client_page *page = dfs_alloc_zero(replicas_at + replicas * sizeof(struct dfs_w_replica));

    DFS_ASSERT(count > 0);
    static_assert(sizeof(struct client_page) % alignof(struct dfs_w_plan_block) == 0,
                  "the block list that follows struct client_page in memory must be aligned");
    static_assert(sizeof(struct dfs_w_plan_block) % alignof(struct dfs_w_replica) == 0,
                  "the replica list that follows the block list in memory must be aligned");
    dfs_list_init(&page->link);
    page->first = first;
    page->count = count;
    page->plan = (struct dfs_w_plan_block *)(void *)((char *)page + plan_at);
    return page;
}

/* Copies a grant whose replicas go to *at, which moves behind them. */
static void copy_grant(const struct dfs_w_grant *from, struct dfs_w_grant *ret_grant, struct dfs_w_replica **at)
{
    *ret_grant = *from;
    ret_grant->replicas = *at;
    for (uint32_t i = 0; i < from->replicas_count; i++)
        (*at)[i] = from->replicas[i];
    *at += from->replicas_count;
}

bool dfs_client_placements(const struct dfs_incoming *in, struct dfs_m_put_placed *ret_placed)
{
    const struct dfs_m_put_plan *plan = in->body;
    uint32_t keys = 0;

    if (in->number == DFS_MSG_PUT_PLAN)
        *ret_placed = (struct dfs_m_put_placed){.grants = plan->grants,
                                                .grants_count = plan->grants_count,
                                                .tag_keys = plan->tag_keys,
                                                .tag_keys_count = plan->tag_keys_count};
    else if (in->number == DFS_MSG_PUT_PLACED)
        *ret_placed = *(const struct dfs_m_put_placed *)in->body;
    else
        return false;
    for (uint32_t i = 0; i < ret_placed->grants_count; i++)
        keys += dfs_grant_is_checked(&ret_placed->grants[i]) ? ret_placed->grants[i].replicas_count : 0;
    return keys == ret_placed->tag_keys_count;
}

static void copy_tag_keys(const struct dfs_m_put_placed *m, struct client_page *page)
{
    const struct dfs_w_tag_key *from = m->tag_keys;

    page->tag_keys = dfs_alloc_zero_array((size_t)page->count * DFS_REPLICAS_MAX, sizeof *page->tag_keys);
    for (size_t i = 0; i < page->count; i++) {
        if (!dfs_grant_is_checked(&m->grants[i]))
            continue;
        memcpy(page->tag_keys + i * DFS_REPLICAS_MAX, from, m->grants[i].replicas_count * sizeof *from);
        from += m->grants[i].replicas_count;
    }
}

struct client_page *dfs_client_page_of_grants(const struct dfs_m_put_placed *m)
{
    const uint32_t count = m->grants_count;
    size_t replicas = 0;

    for (uint32_t i = 0; i < count; i++)
        replicas += m->grants[i].replicas_count;
    struct client_page *page = page_new(m->first, count, replicas);
    struct dfs_w_replica *at = (struct dfs_w_replica *)(void *)(page->plan + count);

    for (uint32_t i = 0; i < count; i++)
        copy_grant(&m->grants[i], &page->plan[i].grant, &at);
    if (m->tag_keys_count > 0)
        copy_tag_keys(m, page);
    return page;
}

struct client_page *dfs_client_page_of_plan(const struct dfs_m_get_plan *m)
{
    const struct dfs_w_plan_block *plan = m->plan;
    const uint32_t count = m->plan_count;
    size_t replicas = 0;

    for (uint32_t i = 0; i < count; i++)
        replicas += plan[i].grant.replicas_count;
    struct client_page *page = page_new(m->first_block, count, replicas);
    struct dfs_w_replica *at = (struct dfs_w_replica *)(void *)(page->plan + count);

    for (uint32_t i = 0; i < count; i++) {
        page->plan[i].length_bytes = plan[i].length_bytes;
        page->plan[i].crc32c = plan[i].crc32c;
        page->plan[i].lost = plan[i].lost;
        copy_grant(&plan[i].grant, &page->plan[i].grant, &at);
    }
    page->slices = dfs_alloc(count * sizeof *page->slices);
    for (uint64_t i = 0, offset = m->first_offset; i < count; offset += plan[i++].length_bytes)
        page->slices[i] = m->is_sliced != 0 ? m->slices[i] : (struct dfs_w_slice){offset, 0, plan[i].length_bytes};
    if (m->seals_count > 0) {
        page->seals = dfs_alloc(count * sizeof *page->seals);
        memcpy(page->seals, m->seals, count * sizeof *page->seals);
    }
    return page;
}

const struct dfs_w_seal *dfs_client_page_seal(const struct client_page *page, uint32_t index)
{
    static const struct dfs_w_seal none;

    DFS_ASSERT(index >= page->first && index - page->first < page->count);
    if (page->seals == NULL || memcmp(&page->seals[index - page->first], &none, sizeof none) == 0)
        return NULL;
    return &page->seals[index - page->first];
}

void dfs_client_page_free(struct client_page *page)
{
    if (page->seals != NULL)
        dfs_wipe(page->seals, page->count * sizeof *page->seals);
    if (page->tag_keys != NULL)
        dfs_wipe(page->tag_keys, (size_t)page->count * DFS_REPLICAS_MAX * sizeof *page->tag_keys);
    dfs_free(page->seals);
    dfs_free(page->slices);
    dfs_free(page->tag_keys);
    dfs_free(page);
}

const struct dfs_w_plan_block *dfs_client_page_find(struct dfs_list *pages, uint32_t index,
                                                    struct client_page **ret_page)
{
    dfs_list_each(at, pages)
    {
        struct client_page *page = dfs_container_of(at, struct client_page, link);

        if (index >= page->first && index - page->first < page->count) {
            if (ret_page != NULL)
                *ret_page = page;
            return &page->plan[index - page->first];
        }
    }
    return NULL;
}

void dfs_client_pages_free(struct dfs_list *pages)
{
    struct dfs_list *at;

    while ((at = dfs_list_pop(pages)) != NULL)
        dfs_client_page_free(dfs_container_of(at, struct client_page, link));
}

void dfs_client_grant_copy(const struct dfs_w_grant *from, struct client_grant *ret_grant)
{
    struct dfs_w_replica *at = ret_grant->replicas;

    DFS_ASSERT(from->replicas_count <= DFS_REPLICAS_MAX);
    copy_grant(from, &ret_grant->grant, &at);
}
