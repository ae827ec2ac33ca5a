#include "core/meta/members/rejoin.h"

#include "core/base/mem.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"

#define FIRST_NS (5 * DFS_SECONDS)
#define EVERY_NS (15 * DFS_SECONDS)
/* In a large cluster, a metadata server gets one routine probe in this time. Each costs it a TLS handshake. */
#define SPACING_NS (300 * DFS_MILLISECONDS)

#define LEADER_SLOT DFS_METADATA_MAX

/* Times are fair. */
struct path {
    uint32_t generation; /* of the slot */
    dfs_time_ns due;     /* of the next order */
    dfs_time_ns sent_at; /* the serial of the order that has no result yet; 0: none */
    struct dfs_reach reach;
};

struct meta_rejoin {
    struct dfs_id node;
    struct dfs_id boot; /* of the process that all this describes */
    struct dfs_obstacle obstacle;
    struct path paths[LEADER_SLOT + 1];
};

/* NULL: nothing is known of this process, or it is not a member. */
static const struct meta_rejoin *find(const struct dfs_meta *meta, const struct meta_node *node)
{
    const struct meta_rehearsal *rehearsal = meta->rehearsal;

    if (!node->member.present || node->index >= rehearsal->rejoins_count)
        return NULL;
    return dfs_id_equal(&rehearsal->rejoins[node->index].boot, &node->boot) ? &rehearsal->rejoins[node->index] : NULL;
}

static struct meta_rejoin *find_or_add(struct dfs_meta *meta, const struct meta_node *node)
{
    struct meta_rehearsal *rehearsal = meta->rehearsal;

    if (node->index >= rehearsal->rejoins_count) {
        rehearsal->rejoins = dfs_realloc_array(rehearsal->rejoins, meta->nodes->count, sizeof *rehearsal->rejoins);
        while (rehearsal->rejoins_count < meta->nodes->count)
            rehearsal->rejoins[rehearsal->rejoins_count++] = (struct meta_rejoin){0};
    }
    struct meta_rejoin *rejoin = &rehearsal->rejoins[node->index];

    if (dfs_id_equal(&rejoin->boot, &node->boot))
        return rejoin;
    const struct meta_rejoin old = *rejoin;

    *rejoin = (struct meta_rejoin){.node = node->id, .boot = node->boot};
    for (int slot = 0; slot < LEADER_SLOT && dfs_id_equal(&old.node, &node->id); slot++) {
        if (dfs_reach_is_broken(&old.paths[slot].reach)) /* a firewall outlasts a restart */
            rejoin->paths[slot] =
                (struct path){.generation = old.paths[slot].generation, .reach = old.paths[slot].reach};
    }
    return rejoin;
}

static int slot_of(const struct dfs_meta *meta, const struct dfs_id *server)
{
    return dfs_id_equal(server, &meta->config.node) ? LEADER_SLOT : meta_rehearsal_slot(meta, server);
}

static uint32_t generation_of(const struct dfs_meta *meta, int slot)
{
    return slot == LEADER_SLOT ? 1 : meta->rehearsal->metas[slot].generation;
}

static void order_if_due(struct dfs_meta *meta, const struct meta_node *node, int slot,
                         const struct dfs_probe_target *target)
{
    struct path *path = &find_or_add(meta, node)->paths[slot];

    if (path->generation != generation_of(meta, slot))
        *path = (struct path){.generation = generation_of(meta, slot),
                              .due = meta->fair + FIRST_NS + node->index * SPACING_NS};
    if (meta->fair < path->due)
        return;
    const struct dfs_m_probe order = {
        .node = target->node, .addr = target->addr, .serial = meta->fair, .is_standby = true, .echoes = true};

    /* Heartbeats arrive but results do not, as when the control connection is stuck behind a large message. */
    if (path->sent_at != 0 && slot == LEADER_SLOT)
        dfs_reach_note(&path->reach, DFS_TOO_LARGE, meta->fair);
    path->sent_at = meta->fair;
    path->due = meta->fair + dfs_probe_timeout(meta->config.connect_timeout_ns) + DFS_PROBE_RETRY_NS;
    meta_send(meta, node->control.peer, 0, DFS_MSG_PROBE, &order);
}

static bool takes_orders(const struct meta_node *node)
{
    return node->control.peer != NULL && node->member.present && !node->member.join_pending && !node->member.leaving;
}

static bool probes_standbys(const struct meta_node *node)
{
    return takes_orders(node) && node->state != DFS_NODE_JOINING;
}

void meta_rejoin_on_heartbeat(struct dfs_meta *meta, const struct meta_node *node)
{
    if (!takes_orders(node))
        return;
    order_if_due(meta, node, LEADER_SLOT, &(struct dfs_probe_target){.node = meta->config.node});
    if (meta->servers->count < 2 || !probes_standbys(node))
        return;
    for (int slot = 0; slot < LEADER_SLOT; slot++) {
        const struct dfs_probe_target *target = &meta->rehearsal->metas[slot].probe.target;

        if (target->role != DFS_ROLE_NONE)
            order_if_due(meta, node, slot, target);
    }
}

void meta_rejoin_on_probed(struct dfs_meta *meta, const struct meta_node *node, const struct dfs_m_probed *result)
{
    const int slot = slot_of(meta, &result->node);
    struct path *path = slot >= 0 ? &find_or_add(meta, node)->paths[slot] : NULL;

    /* A late result counts too: the data server may be slow, or have a longer connect_timeout. */
    if (path == NULL || path->sent_at == 0)
        return;
    dfs_reach_note(&path->reach, (enum dfs_status)result->status, meta->fair);
    path->sent_at = 0;
    path->due = meta->fair + (path->reach.failures > 0 ? DFS_PROBE_RETRY_NS
                                                       : dfs_time_max(EVERY_NS, meta->nodes->count * SPACING_NS));
}

void meta_on_rehearsed(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                       const struct dfs_m_rehearsed *body)
{
    const struct meta_node *node = meta_node_of_peer(meta, peer, request);

    if (node != NULL)
        find_or_add(meta, node)->obstacle = dfs_obstacle_received(body->obstacle, body->words);
}

const struct dfs_reach *meta_rejoin_reach(const struct dfs_meta *meta, const struct meta_node *node,
                                          const struct dfs_id *to)
{
    static const struct dfs_reach unknown;
    const struct meta_rejoin *rejoin = find(meta, node);
    const int slot = slot_of(meta, to);

    if (rejoin == NULL || slot < 0 || rejoin->paths[slot].generation != generation_of(meta, slot))
        return &unknown;
    return &rejoin->paths[slot].reach;
}

const char *meta_rejoin_obstacle(const struct dfs_meta *meta, const struct meta_node *node)
{
    const struct meta_rejoin *rejoin = find(meta, node);
    const struct dfs_reach *reach = meta_rejoin_reach(meta, node, &meta->config.node);

    if (rejoin != NULL && rejoin->obstacle.kind != DFS_OBSTACLE_NONE)
        return rejoin->obstacle.words;
    if (!dfs_reach_is_broken(reach))
        return NULL;
    return reach->cause == DFS_TOO_LARGE
               ? "dfs-data cannot exchange large messages with the metadata leader, so it could not join again"
               : "dfs-data cannot open a new connection to the metadata leader, so it could not join again";
}

const struct meta_node *meta_rejoin_stranded(const struct dfs_meta *meta, const struct dfs_id *standby)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        if (dfs_reach_is_broken(meta_rejoin_reach(meta, meta->nodes->by_index[i], standby)))
            return meta->nodes->by_index[i];
    }
    return NULL;
}

const struct meta_node *meta_rejoin_last_stranded(const struct dfs_meta *meta, const struct dfs_id *standby)
{
    const int slot = slot_of(meta, standby);

    for (uint32_t i = 0; slot >= 0 && i < meta->rehearsal->rejoins_count; i++) {
        const struct meta_rejoin *rejoin = &meta->rehearsal->rejoins[i];
        const struct meta_node *node = meta->nodes->by_index[i];

        if (!node->forgotten && dfs_id_equal(&rejoin->node, &node->id) &&
            rejoin->paths[slot].generation == generation_of(meta, slot) &&
            dfs_reach_is_broken(&rejoin->paths[slot].reach))
            return node;
    }
    return NULL;
}

bool meta_rejoin_is_unproved(const struct dfs_meta *meta, const struct dfs_id *standby)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];
        const struct dfs_reach *reach = meta_rejoin_reach(meta, node, standby);

        if (probes_standbys(node) && (reach->last == 0 || reach->failures > 0))
            return true;
    }
    return false;
}

bool meta_rejoin_prefers(const struct dfs_meta *meta, const struct dfs_id *standby)
{
    uint32_t members = 0;
    uint32_t votes = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];
        const struct dfs_reach *here = meta_rejoin_reach(meta, node, &meta->config.node);
        const struct dfs_reach *there = meta_rejoin_reach(meta, node, standby);

        members += node->member.present;
        votes += dfs_reach_is_broken(here) && there->failures == 0 && there->last > here->since;
    }
    return 2 * votes > members;
}
