/*
 * quota_check.c - QUOTA_CHECK: lets a mount fail a write whose commit a quota would refuse.
 */
#include "core/base/minmax.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/quota.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"

/* false: the peer may not write such a file, which is for the commit to report. */
static bool find_growth(struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_w_growth *sent,
                        struct meta_growth *ret_growth)
{
    const struct meta_version *file = meta_namespace_entry(meta->ns, sent->entry);

    if (file == NULL || !meta_version_is_regular(file) || !meta_claims_cover(meta, peer, 'w', file))
        return false;
    /* The mount may not know yet that the file has grown, or has shrunk. */
    const uint64_t beyond_bytes = sent->size_bytes - dfs_min(sent->size_bytes, file->size_bytes);
    const uint64_t bytes = dfs_min(beyond_bytes, sent->growth_bytes);
    const uint64_t stored_bytes = dfs_min(sent->growth_bytes - bytes, sent->new_bytes);

    *ret_growth = (struct meta_growth){.file = file,
                                       .bytes = bytes,
                                       .new_bytes = sent->new_bytes - stored_bytes,
                                       .overwrites = sent->new_bytes > sent->growth_bytes};
    return true;
}

struct meta_result meta_on_quota_check(struct dfs_meta *meta, struct meta_request *request,
                                       const struct dfs_m_quota_check *body)
{
    struct meta_growth growths[1 + DFS_GROWTHS_MAX];
    size_t count = 1;
    const char *words = NULL;

    if (!find_growth(meta, request->peer, &body->own, &growths[0]))
        return meta_answer(meta, request, &(struct dfs_m_quota_checked){.quota_size = 0});
    for (uint32_t i = 0; i < body->others_count; i++)
        count += find_growth(meta, request->peer, &body->others[i], &growths[count]);
    if (meta_quota_growth(meta, request->peer, growths, count, &words) == DFS_QUOTA_EXCEEDED)
        return meta_status(DFS_QUOTA_EXCEEDED, words);
    return meta_answer(meta, request,
                       &(struct dfs_m_quota_checked){meta_quota_size(meta, request->peer, growths[0].file)});
}
