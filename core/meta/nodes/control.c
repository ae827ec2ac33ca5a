/*
 * control.c - notices a control connection that is dead without an error.
 *
 * One direction may be dead while heartbeats still arrive: then the data server gets no orders, or its answers are lost. Metadata notices by messages that are
 * due and do not come:
 *
 *   BLOCK_EVENTS                    heartbeats count changes that have not come
 *   INVENTORY, INVENTORY_END        no page comes, the end is missing
 *   KEYS_UPDATE                     is answered at once, by STATUS, without any disk
 *   COPY, VERIFY                    their answers may take long, so at the deadline the server is sent its keys once more (meta_node_probe):
 *                                   one that answers this is slow, but connected
 *   STATUS: incarnation is void     the server does not join again
 *   REMOVE_BLOCK                    batches in succession are not answered (removals.c)
 *
 * JOIN, RESUME, pages of the inventory and LEAVE are the server's own requests, with deadlines there. If the answer to the end of its inventory is lost, the
 * server cannot resume, and one of the messages above will be missing.
 */
#include "core/meta/nodes/control.h"

#include "core/env/marks.h"
#include "core/meta/nodes/table.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/blockmap.h"

/* Forgets which messages are due: the connection that they were due on has ended. */
static void forget(struct meta_node *node)
{
    node->control.unanswered = 0;
    node->control.behind_since = 0;
    node->control.rejoin_since = 0;
    node->control.asked_since = 0;
    node->control.asked_beats = 0;
}

bool meta_control_is_outdated(const struct meta_node *node, const struct meta_peer *peer)
{
    return peer->order < node->control.order;
}

void meta_node_link(struct dfs_meta *meta, struct meta_node *node, struct meta_peer *peer)
{
    struct meta_peer *old = node->control.peer;

    DFS_ASSERT(peer->kind == META_PEER_DATA && peer->phase != META_PEER_CLOSED && peer->order >= node->control.order);
    node->control.peer = peer;
    node->control.order = peer->order;
    node->control.certificate_s = peer->link.peer.expires_s;
    node->control.version = peer->version;
    node->control.unlinked_at = 0;
    forget(node);
    peer->node = node->index;
    node->member.linked = true;
    if (old != NULL && old != peer) {
        old->node = META_NODE_NONE; /* the old connection speaks for no member any more */
        meta_peer_close(meta, old, DFS_OK, "replaced");
    }
}

void meta_node_cut(struct dfs_meta *meta, struct meta_node *node)
{
    DFS_ASSERT(node->control.peer == NULL || node->control.peer->node == node->index);
    forget(node);
    if (node->control.peer == NULL)
        return;
    meta->counters.controls_silent++;
    meta_peer_close(meta, node->control.peer, DFS_TIMEOUT, "timeout");
}

void meta_node_ask_rejoin(struct dfs_meta *meta, struct meta_node *node, const char *words)
{
    node->control.rejoin_asked = true;
    if (node->control.peer != NULL)
        meta_send_status(meta, node->control.peer, 0, DFS_STALE_INCARNATION, words);
}

struct meta_node *meta_node_of_peer(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request)
{
    struct meta_node *node = peer->node == META_NODE_NONE ? NULL : meta_node_at(meta, peer->node);

    if (node != NULL && node->control.peer == peer && node->member.present && !node->member.join_pending)
        return node;
    meta_send_status(meta, peer, request, DFS_STALE_INCARNATION, NULL);
    return NULL;
}

/* Questions ---------------------------------------------------------------------------------------------- */

uint32_t meta_control_ask(struct dfs_meta *meta, struct meta_node *node)
{
    DFS_ASSERT(node->control.peer != NULL);
    node->control.asked_request = dfs_link_request(&node->control.peer->link);
    node->control.asked_at = dfs_time_max(meta->fair, 1);
    if (node->control.asked_since == 0)
        node->control.asked_since = node->control.asked_at;
    return node->control.asked_request;
}

void meta_control_answered(struct dfs_meta *meta, struct meta_node *node, uint32_t request)
{
    if (node->control.asked_since == 0)
        return; /* nothing was asked */
    if (request == node->control.asked_request)
        node->control.took_ns = dfs_time_max(meta->fair - node->control.asked_at, 1);
    /* The answer to an earlier one: what came after it is on its way. */
    node->control.asked_since = request == node->control.asked_request ? 0 : dfs_time_max(meta->fair, 1);
    node->control.asked_beats = 0;
}

/* Ids of orders ------------------------------------------------------------------------------------------ */

void meta_order_id(const struct dfs_meta *meta, uint32_t slot, uint32_t generation, struct dfs_id *ret_id)
{
    struct dfs_wr w = dfs_wr_make(ret_id->bytes, sizeof ret_id->bytes);

    dfs_wr_be(&w, slot, 4);
    dfs_wr_be(&w, generation, 4);
    dfs_wr_be(&w, meta->epoch, 8);
}

bool meta_order_id_parse(const struct dfs_meta *meta, const struct dfs_id *id, uint32_t *ret_slot,
                         uint32_t *ret_generation)
{
    struct dfs_rd r = dfs_rd_make(id->bytes, sizeof id->bytes);

    *ret_slot = (uint32_t)dfs_rd_be(&r, 4);
    *ret_generation = (uint32_t)dfs_rd_be(&r, 4);
    return dfs_rd_be(&r, 8) == meta->epoch;
}

/* Overdue messages -------------------------------------------------------------------------------------- */

static bool is_overdue(const struct dfs_meta *meta, dfs_time_ns since)
{
    return since != 0 && meta->fair - since >= meta->config.request_timeout_ns;
}

/* The server counts changes that do not come: its way to metadata is dead, and it does not know. */
static bool is_behind(struct dfs_meta *meta, struct meta_node *node, uint64_t change)
{
    if (!node->member.inventory_done || change <= node->report.applied) {
        node->control.behind_since = 0;
        return false;
    }
    if (node->control.behind_since == 0 || node->control.behind_applied != node->report.applied) {
        node->control.behind_since = dfs_time_max(meta->fair, 1);
        node->control.behind_applied = node->report.applied;
    }
    return is_overdue(meta, node->control.behind_since);
}

/* The middle of its inventory, and nothing comes any more. */
static bool lists_nothing(const struct dfs_meta *meta, const struct meta_node *node)
{
    return node->inventory != NULL && !node->inventory->ended &&
           is_overdue(meta, dfs_time_max(node->control.peer->heard_at, 1));
}

/* One that has stood still may have its answer on the way behind this heartbeat: the next one decides. */
static bool answers_nothing(const struct dfs_meta *meta, struct meta_node *node)
{
    return is_overdue(meta, node->control.asked_since) && ++node->control.asked_beats >= META_ASKED_BEATS;
}

/* The server was told that its incarnation is void, and goes on with it. */
static bool ignores_rejoin(const struct dfs_meta *meta, struct meta_node *node)
{
    if (node->control.rejoin_asked && node->control.rejoin_since == 0)
        node->control.rejoin_since = dfs_time_max(meta->fair, 1);
    return node->control.rejoin_asked && is_overdue(meta, node->control.rejoin_since);
}

void meta_control_test(struct dfs_meta *meta, struct meta_node *node, uint64_t change)
{
    if (node->control.peer == NULL)
        return;
    if (is_behind(meta, node, change) || lists_nothing(meta, node) || answers_nothing(meta, node) ||
        ignores_rejoin(meta, node)) {
        DFS_MARK(&meta->env, LEADER_SILENT_SERVER_CUT);
        meta_node_cut(meta, node);
    }
}

bool meta_control_is_away(const struct dfs_meta *meta, const struct meta_node *node)
{
    return node->control.unlinked_at != 0 &&
           meta->fair - node->control.unlinked_at >= META_UNLINKED_INTERVALS * meta->config.heartbeat_interval_ns;
}
