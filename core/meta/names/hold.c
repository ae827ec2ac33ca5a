/* HOLD_SNAPSHOT. */
#include "core/meta/admit/admit.h"

struct meta_intent meta_intent_hold_snapshot(struct dfs_m_hold_snapshot *body)
{
    return (struct meta_intent){.operation = &body->operation};
}

struct meta_result meta_on_hold_snapshot(struct dfs_meta *meta, struct meta_request *request,
                                         const struct dfs_m_hold_snapshot *body)
{
    (void)meta;
    (void)request;
    (void)body;
    return meta_status(DFS_REFUSED, "the journal cannot store holds");
}

struct meta_intent meta_intent_keep_snapshot(struct dfs_m_keep_snapshot *body)
{
    return (struct meta_intent){.operation = &body->operation};
}

struct meta_result meta_on_keep_snapshot(struct dfs_meta *meta, struct meta_request *request,
                                         const struct dfs_m_keep_snapshot *body)
{
    (void)meta;
    (void)request;
    (void)body;
    return meta_status(DFS_REFUSED, "the journal cannot store holds");
}

struct meta_intent meta_intent_restore_folder(struct dfs_m_restore_folder *body)
{
    return (struct meta_intent){.operation = &body->operation};
}

struct meta_result meta_on_restore_folder(struct dfs_meta *meta, struct meta_request *request,
                                         const struct dfs_m_restore_folder *body)
{
    (void)meta;
    (void)request;
    (void)body;
    return meta_status(DFS_REFUSED, "the journal cannot store holds");
}

struct meta_intent meta_intent_purge_folder(struct dfs_m_purge_folder *body)
{
    return (struct meta_intent){.operation = &body->operation};
}

struct meta_result meta_on_purge_folder(struct dfs_meta *meta, struct meta_request *request,
                                         const struct dfs_m_purge_folder *body)
{
    (void)meta;
    (void)request;
    (void)body;
    return meta_status(DFS_REFUSED, "the journal cannot store holds");
}
