/*
 * PLAN_CLONE: which bytes of a clone the client has to copy.
 *
 * A grant and its key cover a whole block, so sharing a part of one would reveal the rest to the clone's readers.
 */
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/cloning.h"
#include "core/meta/content/fragments.h"
#include "core/meta/content/partial.h"
#include "core/meta/persist/apply.h"

struct plan {
    const struct dfs_meta *meta;
    const struct meta_peer *peer;
    const struct dfs_m_plan_clone *body;
    uint8_t durability;
    struct dfs_m_extents_page page;
    uint64_t data_from; /* no hole lies between this and `data_to` */
    uint64_t data_to;
    uint64_t looks;
};

/* false: the page is full. */
static bool add_slice(struct plan *plan, const struct meta_partial *partial, struct meta_slice slice, uint64_t from)
{
    const struct dfs_m_extents_page *page = &plan->page;

    plan->data_from = from == plan->data_to ? plan->data_from : from;
    plan->data_to = from + slice.length;
    if (!meta_partial_has(partial, slice.block) &&
        meta_may_share(plan->meta, plan->peer, plan->durability, slice.block))
        return true;
    const bool may_join = page->spans_count > 0 && page->spans[page->spans_count - 1].to >= plan->data_from;

    return meta_spans_add(&plan->page, from, plan->data_to, may_join ? plan->body->join_bytes : 0);
}

/* `position`: of the source in the clone. */
static void add_source(struct plan *plan, const struct meta_version *version, const struct dfs_w_source *source,
                       uint64_t position)
{
    const uint64_t end = source->offset + source->length;
    const uint64_t first = source->offset + (dfs_max(plan->body->offset, position) - position);
    struct meta_partial partial = {.at = NULL};
    struct meta_slices slices = meta_slices_of(plan->meta, version, first, end);
    struct meta_slice slice;

    if (plan->body->shares_all == 0)
        plan->looks += meta_partial_add(&partial, meta_slices_of(plan->meta, version, source->offset, end));
    meta_partial_finish(plan->meta, &partial);
    while (meta_slices_next(&slices, &slice) &&
           add_slice(plan, &partial, slice, position + (slice.offset - source->offset)))
        plan->looks++;
    dfs_free(partial.at);
}

struct meta_intent meta_intent_plan_clone(struct dfs_m_plan_clone *body)
{
    (void)body;
    return (struct meta_intent){0}; /* each source needs its own scope */
}

struct meta_result meta_on_plan_clone(struct dfs_meta *meta, struct meta_request *request,
                                      const struct dfs_m_plan_clone *body)
{
    struct dfs_w_span spans[DFS_SPANS_PAGE_MAX];
    struct plan plan = {.meta = meta,
                        .peer = request->peer,
                        .body = body,
                        .durability = body->durability != DFS_DURABILITY_DEFAULT ? body->durability
                                                                                 : (uint8_t)meta->config.durability,
                        .page = {.next = UINT64_MAX, .spans = spans}};
    uint64_t position = 0;

    for (uint32_t i = 0; i < body->sources_count && plan.page.next == UINT64_MAX; i++) {
        const struct dfs_w_source *source = &body->sources[i];
        const struct meta_version *version;
        const char *words;
        const enum dfs_status status = meta_source_find(meta, request->peer, source, &version, &words);

        if (status != DFS_OK)
            return meta_status(status, words);
        if (source->length > INT64_MAX - position)
            return meta_status(DFS_TOO_LARGE, NULL);
        if (plan.looks >= meta->config.bounds.fsck_blocks && position > body->offset)
            plan.page.next = position;
        else if (position + source->length > body->offset)
            add_source(&plan, version, source, position);
        position += source->length;
    }
    return meta_answer(meta, request, &plan.page);
}
