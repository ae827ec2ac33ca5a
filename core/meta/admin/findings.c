#include "core/meta/admit/admit.h"

struct meta_intent meta_intent_findings(struct dfs_m_findings *body)
{
    (void)body;
    return (struct meta_intent){.is_admin = true};
}

struct meta_result meta_on_findings(struct dfs_meta *meta, struct meta_request *request,
                                    const struct dfs_m_findings *body)
{
    (void)meta, (void)request, (void)body;
    return meta_status(DFS_REFUSED, NULL);
}
