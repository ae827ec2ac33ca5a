#include "core/meta/members/duplicate.h"

#include "core/base/mem.h"
#include "core/meta/server/parked.h"

/* The old process has this long to reply, plus twice the time of its last reply. Parking limits that to a second. */
#define REPLY_NS (250 * DFS_MILLISECONDS)
#define POLL_NS (10 * DFS_MILLISECONDS)

/* A refused server exits, and systemd starts it again after ten seconds. It then has to list its blocks. */
#define RECENT_NS (45 * DFS_SECONDS)

/* Times are fair. */
struct meta_node_duplicate {
    meta_peer_name asked; /* the old process's connection */
    dfs_time_ns reply_by;
    dfs_time_ns recent_until;
    struct dfs_addr addr;
};

static bool is_contested(const struct meta_node *node, const struct meta_peer *peer, const struct dfs_m_join *join)
{
    const struct meta_peer *old = node->control.peer;

    if (old == NULL || old == peer || dfs_id_equal(&node->boot, &join->boot))
        return false;
    /* An operator has given the identity to the new host. */
    if (peer->link.peer.tenure.replaces && peer->link.peer.tenure.since_s > old->link.peer.tenure.since_s)
        return false;
    return node->member.present && !node->member.join_pending && !node->member.leaving;
}

enum meta_duplicate_verdict meta_duplicate_test(struct dfs_meta *meta, struct meta_node *node,
                                                const struct meta_peer *peer, uint32_t request,
                                                const struct dfs_m_join *join)
{
    if (!is_contested(node, peer, join))
        return META_DUPLICATE_NO;
    if (node->duplicate == NULL)
        node->duplicate = dfs_alloc_zero(sizeof *node->duplicate);
    struct meta_node_duplicate *duplicate = node->duplicate;

    /* Only a reply to a new message proves that both processes run at once. Earlier ones may have been delayed. */
    if (meta->parked->again == NULL || duplicate->asked != meta_peer_name_of(node->control.peer)) {
        duplicate->asked = meta_peer_name_of(node->control.peer);
        duplicate->reply_by = meta->fair + REPLY_NS + 2 * node->control.took_ns;
        meta_node_send_keys(meta, node);
    } else if (node->control.asked_since == 0) {
        duplicate->recent_until = meta->fair + RECENT_NS;
        duplicate->addr = peer->from; /* a clone may advertise the original's address */
        duplicate->addr.port = join->addr.port;
        return META_DUPLICATE_YES;
    }
    return meta->fair < duplicate->reply_by && meta_park(meta, peer, request, meta->now + POLL_NS, meta->now)
               ? META_DUPLICATE_PARKED
               : META_DUPLICATE_NO;
}

const struct dfs_addr *meta_duplicate_recent(const struct dfs_meta *meta, const struct meta_node *node)
{
    return node->duplicate != NULL && meta->fair < node->duplicate->recent_until ? &node->duplicate->addr : NULL;
}
