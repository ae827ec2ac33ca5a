#include "core/client/surplus.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <string.h>

/* Unwanted bytes between two slices are read if they are cheaper than a request, and no more than the second slice. */
#define GAP_BYTES 4096u

static bool is_of(const struct client_surplus *surplus, const struct dfs_w_block *block)
{
    return surplus->index == block->index && dfs_id_equal(&surplus->file, &block->file);
}

uint32_t dfs_client_surplus_reach(struct dfs_list *pages, uint32_t index, uint32_t to, uint64_t end)
{
    const struct dfs_w_block *block = &dfs_client_page_find(pages, index, NULL)->grant.block;
    const struct dfs_w_plan_block *planned;
    struct client_page *page = NULL;
    uint32_t reach = to;

    while ((planned = dfs_client_page_find(pages, ++index, &page)) != NULL) {
        const struct dfs_w_slice *slice = &page->slices[index - page->first];

        if (slice->offset >= end)
            break;
        if (planned->grant.block.index != block->index || !dfs_id_equal(&planned->grant.block.file, &block->file))
            continue;
        const uint32_t length = (uint32_t)dfs_min(slice->length, end - slice->offset);

        if (slice->skip < reach || slice->skip - reach > dfs_min(GAP_BYTES, length) ||
            slice->skip + length - to > DFS_CHUNK_BYTES)
            break;
        reach = slice->skip + length;
    }
    return reach;
}

struct client_surplus *dfs_client_surplus_new(struct client_surpluses *surpluses, const struct dfs_w_block *block,
                                              uint32_t from, uint32_t to)
{
    DFS_ASSERT(from < to && to - from <= DFS_CHUNK_BYTES);
    dfs_list_each(at, &surpluses->all)
    {
        struct client_surplus *old = dfs_container_of(at, struct client_surplus, link);

        if (old->is_complete && (*surpluses->room == 0 || is_of(old, block)))
            dfs_client_surplus_free(surpluses, old);
    }
    if (*surpluses->room == 0)
        return NULL;
    struct client_surplus *surplus = dfs_alloc(sizeof *surplus + (to - from));

    *surplus = (struct client_surplus){.file = block->file, .index = block->index, .from = from, .to = to};
    dfs_list_push(&surpluses->all, &surplus->link);
    --*surpluses->room;
    return surplus;
}

struct client_surplus *dfs_client_surplus_find(const struct client_surpluses *surpluses,
                                               const struct dfs_w_block *block, uint32_t offset)
{
    for (struct dfs_list *at = surpluses->all.next; at != &surpluses->all; at = at->next) {
        struct client_surplus *surplus = dfs_container_of(at, struct client_surplus, link);

        if (surplus->from <= offset && offset < surplus->to && is_of(surplus, block))
            return surplus;
    }
    return NULL;
}

void dfs_client_surplus_fill(struct client_surplus *surplus, const uint8_t *bytes, uint32_t from, uint32_t to)
{
    const uint32_t first = (uint32_t)dfs_max(from, surplus->from);
    const uint32_t end = (uint32_t)dfs_min(to, surplus->to);

    if (first < end)
        memcpy(surplus->bytes + (first - surplus->from), bytes + (first - from), end - first);
}

void dfs_client_surplus_free(struct client_surpluses *surpluses, struct client_surplus *surplus)
{
    DFS_ASSERT(surplus->waiters == 0);
    dfs_list_remove(&surplus->link);
    dfs_free(surplus);
    ++*surpluses->room;
}

void dfs_client_surpluses_clear(struct client_surpluses *surpluses)
{
    dfs_list_each(at, &surpluses->all)
        dfs_client_surplus_free(surpluses, dfs_container_of(at, struct client_surplus, link));
}
