#include "core/meta/admit/admit.h"

struct meta_intent meta_intent_list_objects(struct dfs_m_list_objects *body)
{
    return (struct meta_intent){.target = {.path = &body->prefix, .modes = "r", .is_prefix = true}};
}

struct meta_result meta_on_list_objects(struct dfs_meta *meta, struct meta_request *request,
                                        const struct dfs_m_list_objects *body)
{
    (void)meta, (void)request, (void)body;
    return meta_status(DFS_REFUSED, "unfinished");
}
