/*
 * resume.c - RESUME: the control connection broke, and the incarnation goes on where the server's changes were last applied, without a new inventory.
 */
#include "core/meta/copies/removals.h"
#include "core/meta/copies/verify.h"
#include "core/meta/members/members.h"
#include "core/meta/failover/discovery.h"
#include "core/meta/persist/position.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"
#include "core/meta/copies/packing.h"

static enum dfs_status test(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_node *node,
                            const struct dfs_m_resume *resume)
{
    const struct dfs_peer *proved = &peer->link.peer;

    if (proved->kind != DFS_PEER_NODE || proved->role != DFS_ROLE_DATA || !dfs_id_equal(&proved->node, &resume->node))
        return DFS_DENIED;
    if (!dfs_id_equal(&resume->cluster, &meta->config.cluster))
        return DFS_WRONG_CLUSTER;
    if (node == NULL || !node->member.present)
        return DFS_STALE_INCARNATION;
    if (meta_control_is_outdated(node, peer))
        return DFS_STALE_INCARNATION;
    if (!dfs_id_equal(&node->boot, &resume->boot))
        return DFS_SUPERSEDED;
    if (node->member.incarnation != resume->incarnation || !node->member.inventory_done || node->member.join_pending ||
        node->member.leaving || node->control.rejoin_asked)
        return DFS_STALE_INCARNATION;
    /* The server does not know of changes that metadata has applied: it lost its state. */
    return resume->change < node->report.applied ? DFS_STALE_INCARNATION : DFS_OK;
}

void meta_on_resume(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_resume *resume)
{
    struct meta_node *node = meta_node_by_id(meta, &resume->node);
    const enum dfs_status status = test(meta, peer, node, resume);
    struct dfs_m_resumed resumed = {.status = (uint8_t)status};

    if (status != DFS_OK) {
        meta->counters.resumes_refused++;
        meta_send(meta, peer, request, DFS_MSG_RESUMED, &resumed);
        return;
    }
    meta->counters.resumes++;
    resumed.applied = node->report.applied;
    /* Orders that were under way on the old connection may never have arrived. */
    meta_repair_end_from(meta->repair, node->index, meta->fair);
    meta_verify_node_lost(meta, node);
    peer->version = node->control.version; /* agreed at JOIN */
    meta_node_link(meta, node, peer);
    meta_send(meta, peer, request, DFS_MSG_RESUMED, &resumed);
    meta_node_send_keys(meta, node); /* it may have missed new ones */
    meta_discovery_send(meta, peer);
    meta_position_tell_clock(meta, peer);
    meta_packing_tell(meta, node);
    meta_removals_resend(meta, node);
    meta_member_refresh(meta, node, "resume");
}
