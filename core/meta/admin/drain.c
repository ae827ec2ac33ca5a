/*
 * drain.c - DRAIN: an operator starts or cancels emptying a data server. Its replicas can still be read and copied,
 * but no longer count toward the replication factor.
 */
#include "core/meta/copies/safety.h"
#include "core/meta/copies/scan.h"
#include "core/meta/members/members.h"
#include "core/meta/persist/append.h"
#include "core/meta/access/hello.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/outcomes.h"

void meta_on_drain(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_drain *drain)
{
    struct meta_node *node;
    struct meta_r_node record;
    enum dfs_node_state before;

    node = meta_node_by_id(meta, &drain->node);
    if (node == NULL) {
        meta_reply_status(meta, peer, request, DFS_NOT_FOUND, "no such data server; see dfs node list");
        return;
    }
    /* A late retry must not undo a newer request. */
    if (meta_outcomes_find(meta->outcomes, &drain->operation) != NULL) {
        meta_reply_status(meta, peer, request, DFS_OK, NULL);
        return;
    }
    before = node->state;
    meta_append_group(meta);
    if (!dfs_id_is_zero(&drain->operation))
        meta_append(meta, META_RECORD_OUTCOME,
                    &(struct meta_r_outcome){.operation = drain->operation, .status = DFS_OK});
    if (node->member.draining != (drain->on != 0)) {
        meta_audit_node(meta, peer,
                        drain->on != 0 ? "data server drained from now on: its blocks will move to other servers"
                                       : "drain ended on request: the data server returns to normal use",
                        &drain->node);
        meta_node_record(meta, node, &record);
        record.draining = drain->on;
        meta_append(meta, META_RECORD_NODE, &record);
        meta_member_refresh(meta, node, "drain");
        meta_safety_update_away(meta);
        if (node->state == before) /* joining or in maintenance: no state change triggers the scan */
            meta_scan_begin(meta, node, META_SCAN_EVALUATE, META_REPAIR_NEWS);
    }
    if (node->state == before)
        DFS_GATE_STAY(&meta->env, &meta_member_gate, before, "drain");
    meta_reply_status(meta, peer, request, DFS_OK, NULL);
}
