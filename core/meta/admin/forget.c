/*
 * forget.c - FORGET: a data server that is gone for good leaves the list. Its number stays taken, as it stands in the journal. It is listed again if it joins,
 * for which `stays_out` requires that its disk is adopted.
 * With `revoke` it is a member no more, and may never join again: somebody else may have its key. A metadata server that says nothing can be forgotten too: then
 * the shared journal is not kept for it any more.
 */
#include "core/meta/access/audit.h"
#include "core/meta/admin/services.h"
#include "core/meta/admit/admit.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/copies/disputes.h"
#include "core/meta/copies/repair.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/scan.h"
#include "core/meta/members/members.h"
#include "core/meta/persist/append.h"
#include "core/meta/failover/servers.h"
#include "core/meta/server/reply.h"

#include <stdio.h>

/* Why it must not be forgotten; NULL: it may. `words` is room for the sentence. */
static const char *objection(const struct dfs_meta *meta, const struct meta_node *node, bool force,
                             char words[DFS_WORDS_BYTES_MAX])
{
    const struct meta_repair *repair = meta->repair;
    const unsigned long long without_replica = repair->census.unstored;
    const uint64_t orphans = meta_lost_kept(meta, node);

    if (node->state != DFS_NODE_EVICTED && node->state != DFS_NODE_MAINTENANCE)
        return "this data server is still a member of the cluster; drain it and shut it down first";
    if (force)
        return NULL;
    if (!meta->nodes->warm)
        return "the metadata server has just started and is waiting for the data servers to rejoin";
    if (node->state == DFS_NODE_MAINTENANCE && (!node->member.draining || repair->under > 0)) {
        (void)snprintf(
            words, DFS_WORDS_BYTES_MAX,
            "this data server was shut down cleanly, and not all of its blocks have been re-replicated yet%s",
            node->member.draining ? "" : "; run dfs node drain first");
        return words;
    }
    if (without_replica > 0) {
        (void)snprintf(words, DFS_WORDS_BYTES_MAX,
                       "this data server may hold the last replicas of %llu blocks; bring it back and drain it first",
                       without_replica);
        return words;
    }
    if (meta_disputes_on(meta, node->index) > 0)
        return "replicas on this data server differ from others, and may be the only intact ones; bring it back and "
               "see dfs fsck, or give them up with --yes";
    if (orphans > 0) {
        (void)snprintf(words, DFS_WORDS_BYTES_MAX,
                       "this data server holds %llu blocks that a newer backup of the metadata may need (see dfs lost "
                       "ls); restore that backup first, or give them up with --yes",
                       (unsigned long long)orphans);
        return words;
    }
    return NULL;
}

static void forget(struct dfs_meta *meta, struct meta_node *node, const struct dfs_m_forget *order)
{
    const bool revoke = order->revoke != 0;
    struct meta_r_server record;

    if (revoke && node->control.peer != NULL)
        meta_send_status(meta, node->control.peer, 0, DFS_SUPERSEDED, META_WORDS_REVOKED);
    if (node->state != DFS_NODE_EVICTED) {
        node->member.present = false;
        meta_member_refresh(meta, node, "forget");
    }
    meta_safety_met(meta, node); /* nobody waits for it any more */
    meta_server_record(node, &record);
    record.forgotten = true;
    record.revoked = revoke || node->revoked;
    /* Its present certificate then counts as replaced, and only one that is issued from now on is accepted. */
    if (order->stays_out != 0)
        record.replaced_s = meta->wall / DFS_SECONDS;
    meta_append_group(meta);
    meta_append(meta, META_RECORD_SERVER, &record);
    meta_scan_members(meta);
}

/* Appends nothing, and must not wait for room in the journal: it may be full because this server is lost. */
static struct meta_result forget_standby(struct dfs_meta *meta, const struct meta_peer *peer,
                                         const struct dfs_m_forget *body, const struct meta_server *server)
{
    if (body->revoke != 0)
        return meta_status(
            DFS_REFUSED,
            "a metadata server cannot be revoked; if it is compromised, replace the CA and the root secret");
    if (meta_server_is_heard(meta, server))
        return meta_status(DFS_NOT_FOUND,
                           "this is a running metadata server; stop it, wait until dfs status reports it, and retry");
    meta_audit_node(meta, peer, "metadata server forgotten (removed from the cluster)", &body->node);
    meta_servers_forget(meta, &body->node);
    return meta_status(DFS_OK, NULL);
}

struct meta_intent meta_intent_forget(struct dfs_m_forget *body)
{
    return (struct meta_intent){.operation = &body->operation, .is_admin = true, .appends = META_APPENDS_IF_ABLE};
}

struct meta_result meta_on_forget(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_forget *body)
{
    struct meta_node *node = meta_node_by_id(meta, &body->node);
    const struct meta_server *server = meta_servers_find(meta->servers, &body->node);
    char *words = dfs_arena_take(&meta->scratch, DFS_WORDS_BYTES_MAX, 1);
    struct meta_intent intent = request->intent;
    const char *why;

    /* While etcd itself is full, no server can report, so all of them seem to be lost. */
    if (node == NULL && server != NULL && !meta->servers->is_engine_full)
        return forget_standby(meta, request->peer, body, server);
    intent.appends = META_APPENDS_ALWAYS;
    if (!meta_admit_again(meta, request, &intent))
        return META_ANSWERED;
    if (body->service.count > 0)
        return meta_services_forget(meta, request->peer, body->service);
    if (node == NULL || (node->forgotten && (body->revoke == 0 || node->revoked)))
        return meta_status(DFS_NOT_FOUND, "no such data server; see dfs node list");
    why = body->revoke != 0 ? NULL : objection(meta, node, body->force != 0, words);
    if (why != NULL)
        return meta_status(DFS_REFUSED, why);
    meta_audit_node(meta, request->peer,
                    body->revoke != 0 ? "data server revoked (its certificate is no longer accepted)"
                                      : "data server forgotten (removed from the cluster)",
                    &body->node);
    forget(meta, node, body);
    return (struct meta_result){.is_applied = true};
}
