/*
 * usage.c - USAGE, SET_QUOTA and QUOTAS are not supported yet.
 */
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"

void meta_on_usage(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_usage *body)
{
    (void)body;
    meta_reply_status(meta, peer, request, DFS_REFUSED, NULL);
}

void meta_on_set_quota(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                       const struct dfs_m_set_quota *body)
{
    (void)body;
    meta_reply_status(meta, peer, request, DFS_REFUSED, NULL);
}

void meta_on_quotas(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_quotas *body)
{
    (void)body;
    meta_reply_status(meta, peer, request, DFS_REFUSED, NULL);
}
