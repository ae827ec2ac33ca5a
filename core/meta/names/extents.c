/*
 * EXTENTS: ranges of a version, for SEEK_HOLE, for an fsync of unsynced data, and for compaction.
 */
#include "core/meta/admit/admit.h"
#include "core/meta/content/fragments.h"

static void list(const struct dfs_meta *meta, const struct meta_version *version, const struct dfs_m_extents *body,
                 struct dfs_m_extents_page *page)
{
    struct meta_slices slices = meta_slices_of(meta, version, body->offset, UINT64_MAX);
    struct meta_slice slice;

    for (uint32_t looks = 0; meta_slices_next(&slices, &slice); looks++) {
        const bool is_wanted = body->which == DFS_SPANS_DATA || meta_slice_sums(meta->map, &slice).async_bytes > 0;

        if (looks == meta->config.bounds.fsck_blocks) {
            page->next = slice.offset;
            return;
        }
        if (is_wanted && !meta_spans_add(page, slice.offset, meta_slice_end(&slice), 0))
            return;
    }
}

struct meta_intent meta_intent_extents(struct dfs_m_extents *body)
{
    return (struct meta_intent){.target = {.file = &body->file, .modes = "r"}};
}

struct meta_result meta_on_extents(struct dfs_meta *meta, struct meta_request *request,
                                   const struct dfs_m_extents *body)
{
    const struct meta_version *version = request->version;
    struct dfs_w_span spans[DFS_SPANS_PAGE_MAX];
    struct dfs_m_extents_page page = {.next = UINT64_MAX, .spans = spans};

    if (body->which == DFS_SPANS_FRAGMENTED || body->which == DFS_SPANS_BUSY)
        meta_fragments_find(meta, version, body, &page);
    else
        list(meta, version, body, &page);
    return meta_answer(meta, request, &page);
}
