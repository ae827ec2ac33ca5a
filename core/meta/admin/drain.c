/*
 * drain.c - DRAIN: an operator starts or cancels emptying a data server. Its replicas can still be read and copied,
 * but no longer count toward the replication factor.
 */
#include "core/meta/access/audit.h"
#include "core/meta/admit/admit.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/scan.h"
#include "core/meta/members/members.h"
#include "core/meta/persist/append.h"

struct meta_intent meta_intent_drain(struct dfs_m_drain *body)
{
    return (struct meta_intent){.operation = dfs_id_is_zero(&body->operation) ? NULL : &body->operation,
                                .is_admin = true,
                                .appends = META_APPENDS_ALWAYS};
}

struct meta_result meta_on_drain(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_drain *drain)
{
    struct meta_node *node;
    struct meta_r_node record;
    enum dfs_node_state before;

    node = meta_node_by_id(meta, &drain->node);
    if (node == NULL)
        return meta_status(DFS_NOT_FOUND, "no such data server; see dfs node list");
    before = node->state;
    meta_append_group(meta);
    if (node->member.draining != (drain->on != 0)) {
        meta_audit_node(meta, request->peer,
                        drain->on != 0 ? "data server drained from now on: its blocks will move to other servers"
                                       : "drain ended on request: the data server returns to normal use",
                        &drain->node);
        meta_node_record(meta, node, &record);
        record.draining = drain->on;
        meta_append(meta, META_RECORD_NODE, &record);
        meta_scan_members(meta);
        meta_member_refresh(meta, node, "drain");
        meta_safety_update_away(meta);
        if (node->state == before) /* joining or in maintenance: no state change triggers the scan */
            meta_scan_begin(meta, node, META_SCAN_EVALUATE, META_REPAIR_NEWS);
    }
    if (node->state == before)
        DFS_GATE_STAY(&meta->env, &meta_member_gate, before, "drain");
    return (struct meta_result){.is_applied = true};
}
