/*
 * COMPARE: the ranges in which two versions differ, so that a mount keeps the other cached pages.
 */
#include "core/base/minmax.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/fragments.h"
#include "core/meta/tree/view.h"

static const struct meta_page *root_of(const struct dfs_meta *meta, const struct meta_version *version)
{
    return meta_version_is_sliced(version) ? meta_version_root(meta, version) : NULL;
}

/* Pages that the versions share are skipped, so the cost follows the number of changes. */
static void list(const struct dfs_meta *meta, const struct meta_version *one, const struct meta_version *other,
                 uint64_t at, struct dfs_m_extents_page *page)
{
    const uint64_t end = dfs_min(one->size_bytes, other->size_bytes);
    const struct meta_page *roots[] = {root_of(meta, one), root_of(meta, other)};

    for (uint32_t looks = 0; at < end; looks++) {
        if (looks == meta->config.bounds.fsck_blocks) {
            page->next = at;
            return;
        }
        const uint64_t shared_to = meta_pages_shared_to(roots[0], roots[1], at);

        if (shared_to > at) {
            at = shared_to;
            continue;
        }
        const struct meta_slice left = meta_slice_at(meta, one, at, end);
        const struct meta_slice right = meta_slice_at(meta, other, at, end);
        const uint64_t next = at + dfs_min(left.length, right.length);

        if ((left.block != right.block || left.skip != right.skip) && !meta_spans_add(page, at, next, 0))
            return;
        at = next;
    }
}

struct meta_intent meta_intent_compare(struct dfs_m_compare *body)
{
    return (struct meta_intent){.target = {.file = &body->file, .modes = "r"}};
}

struct meta_result meta_on_compare(struct dfs_meta *meta, struct meta_request *request,
                                   const struct dfs_m_compare *body)
{
    const struct meta_version *other = meta_namespace_file(meta->ns, &body->other);
    struct dfs_w_span spans[DFS_SPANS_PAGE_MAX];
    struct dfs_m_extents_page page = {.next = UINT64_MAX, .spans = spans};

    if (other == NULL || other->path == 0)
        return meta_status(DFS_NOT_FOUND, NULL);
    if (!meta_claims_may_read(meta, request->peer, other))
        return meta_denied(meta);
    if (!meta_version_is_regular(request->version) || !meta_version_is_regular(other))
        return meta_status(DFS_BAD_REQUEST, "only regular files can be compared");
    list(meta, request->version, other, body->offset, &page);
    return meta_answer(meta, request, &page);
}
