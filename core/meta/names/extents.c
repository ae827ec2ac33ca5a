/*
 * EXTENTS: ranges of a version, for SEEK_HOLE, for an fsync of unsynced data, and for compaction.
 */
#include "core/meta/content/fragments.h"
#include "core/meta/tree/read.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"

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

void meta_on_extents(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_extents *body)
{
    const struct meta_version *version = meta_version_by_id(meta, peer, request, &body->file);
    struct dfs_w_span spans[DFS_SPANS_PAGE_MAX];
    struct dfs_m_extents_page page = {.next = UINT64_MAX, .spans = spans};

    if (version == NULL)
        return;
    if (body->which == DFS_SPANS_FRAGMENTED)
        meta_fragments_find(meta, version, body->offset, &page);
    else
        list(meta, version, body, &page);
    meta_reply(meta, peer, request, DFS_MSG_EXTENTS_PAGE, &page);
}
