#include "core/meta/members/evidence.h"

#include "core/meta/copies/garbage.h"
#include "core/meta/copies/repair.h"
#include "core/meta/members/fitness.h"
#include "core/meta/members/rejoin.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"

#include <stdio.h>

#define PROBE_FIRST_NS (5 * DFS_SECONDS)
#define PROBE_EVERY_NS (15 * DFS_SECONDS)
#define PROBE_SOON_NS (3 * DFS_SECONDS)

#define SURVEY_PEERS_MAX 32
#define PROBES_PER_HEARTBEAT 8

static void reset_link(struct meta_links *links, uint16_t to, bool keeps_failures)
{
    struct meta_link *link = meta_links_find(links, to);

    if (link != NULL && keeps_failures && link->failures == META_LINK_FAILURES)
        link->due = link->sent_at = 0;
    else
        (void)meta_links_remove(links, to);
}

void meta_evidence_reset(struct dfs_meta *meta, struct meta_node *node)
{
    struct meta_nodes *nodes = meta->nodes;
    struct meta_evidence *evidence = &node->evidence;

    nodes->links_changed = true;
    for (uint32_t i = 0; i < nodes->count; i++) {
        reset_link(&nodes->by_index[i]->evidence.links, node->index, evidence->is_blamed);
        reset_link(&evidence->links, (uint16_t)i, evidence->is_blamed);
    }
    *evidence = (struct meta_evidence){.links = evidence->links,
                                       .is_blamed = evidence->is_blamed,
                                       .probe_due = meta->fair + PROBE_FIRST_NS,
                                       .partner = node->index};
    meta_node_judge(meta, node);
}

/* Probes ------------------------------------------------------------------------------------------------- */

static bool is_settled(const struct meta_node *node)
{
    return (node->state == DFS_NODE_ACTIVE || node->state == DFS_NODE_DRAINING) && node->control.peer != NULL;
}

static bool can_probe(const struct meta_node *from, const struct meta_node *to)
{
    return from != to && is_settled(from) && is_settled(to) && meta_node_has_joined(from);
}

/* A heartbeat of `from` starts it. false: it cannot be done. */
static bool want_probe(struct meta_node *from, const struct meta_node *to)
{
    return can_probe(from, to) && meta_links_add(&from->evidence.links, to->index) != NULL;
}

/* Peers take turns. One on the same host would reach a loopback address, and a blamed one may reach nobody. */
static struct meta_node *next_partner(const struct dfs_meta *meta, const struct meta_node *node)
{
    const struct meta_nodes *nodes = meta->nodes;
    const uint16_t host = dfs_keyring_domain(&nodes->ring, node->index).host;
    struct meta_node *best = NULL;
    unsigned best_score = 0;

    for (uint32_t i = 1; i <= nodes->count && best_score < 4; i++) {
        struct meta_node *peer = nodes->by_index[(node->evidence.partner + i) % nodes->count];

        if (!can_probe(peer, node))
            continue;
        const unsigned score = 1 + (dfs_keyring_domain(&nodes->ring, peer->index).host != host ? 1u : 0) +
                               (peer->evidence.is_blamed ? 0 : 2u);

        if (score > best_score) {
            best = peer;
            best_score = score;
        }
    }
    return best;
}

static void probe_routinely(const struct dfs_meta *meta, struct meta_node *node)
{
    struct meta_node *partner = next_partner(meta, node);

    node->evidence.probe_due = meta->fair + PROBE_EVERY_NS;
    if (partner == NULL)
        return;
    node->evidence.partner = partner->index;
    (void)want_probe(partner, node);
    (void)want_probe(node, partner);
}

/* One of its links has failed. The others tell which end is at fault, and how far the failure extends. */
static void survey(const struct dfs_meta *meta, struct meta_node *node)
{
    const struct meta_nodes *nodes = meta->nodes;

    if (meta->fair < node->evidence.survey_due)
        return;
    node->evidence.survey_due = meta->fair + PROBE_EVERY_NS;
    for (uint32_t i = 0, peers = 0; i < nodes->count && peers < SURVEY_PEERS_MAX; i++) {
        struct meta_node *peer = nodes->by_index[(node->evidence.partner + i) % nodes->count];

        peers += peer != node && is_settled(peer);
        (void)want_probe(peer, node);
        (void)want_probe(node, peer);
    }
}

/* The one that has waited longest, so that retries of broken links starve no other. NULL: none is due. */
static struct meta_link *next_due(const struct dfs_meta *meta, struct meta_node *from)
{
    struct meta_links *links = &from->evidence.links;
    struct meta_link *next = NULL;

    for (uint32_t i = 0; i < links->count; i++) {
        struct meta_link *link = &links->at[i];

        if (link->due <= meta->fair && (next == NULL || link->due < next->due) &&
            can_probe(from, meta_node_at(meta, link->to)))
            next = link;
    }
    return next;
}

static void send_probes(struct dfs_meta *meta, struct meta_node *from)
{
    struct meta_link *link;

    for (uint32_t sent = 0; sent < PROBES_PER_HEARTBEAT && (link = next_due(meta, from)) != NULL; sent++) {
        const struct meta_node *to = meta_node_at(meta, link->to);

        /* The result may be lost with the prober's connection. */
        link->due = meta->fair + dfs_time_max(PROBE_EVERY_NS, 2 * meta->config.connect_timeout_ns);
        link->sent_at = meta->fair;
        meta_send(meta, from->control.peer, 0, DFS_MSG_PROBE,
                  &(struct dfs_m_probe){.node = to->id, .addr = to->addr, .serial = link->sent_at});
    }
}

static void log_blame(struct dfs_meta *meta, const struct meta_node *node)
{
    char words[DFS_WORDS_BYTES_MAX];
    char label[META_LABEL_BYTES];
    char addr[DFS_HOST_TEXT_BYTES];

    (void)snprintf(words, sizeof words,
                   node->evidence.is_blamed
                       ? "connections fail between %s at %s and other data servers; check its address and the firewall"
                       : "%s at %s is no longer avoided for failed connections",
                   meta_node_label(meta, node, label), dfs_addr_text(&node->addr, addr));
    dfs_trace_note(&meta->env, node->evidence.is_blamed ? DFS_UNREACHABLE : DFS_OK, words);
}

static void assign_blame(struct dfs_meta *meta)
{
    struct meta_nodes *nodes = meta->nodes;
    bool blamed[DFS_NODES_MAX];

    nodes->links_changed = false;
    nodes->blame_due = meta->fair + meta->config.heartbeat_interval_ns;
    meta_links_blame(nodes, blamed);
    for (uint32_t i = 0; i < nodes->count; i++) {
        struct meta_node *node = nodes->by_index[i];

        if (!node->member.present || node->evidence.is_blamed == blamed[i])
            continue;
        node->evidence.is_blamed = blamed[i];
        log_blame(meta, node);
        meta_node_judge(meta, node);
    }
}

void meta_on_probed(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_probed *body)
{
    struct meta_node *from = meta_node_of_peer(meta, peer, request);
    struct meta_node *to = meta_node_by_id(meta, &body->node);
    struct meta_link *link = from == NULL || to == NULL ? NULL : meta_links_find(&from->evidence.links, to->index);

    if (from != NULL && to == NULL)
        meta_rejoin_on_probed(meta, from, body);
    if (link == NULL || link->sent_at == 0 || link->sent_at != body->serial)
        return;
    if (body->status == DFS_OK) {
        to->evidence.was_reached = true;
        meta->nodes->links_changed |= meta_links_remove(&from->evidence.links, to->index);
        return;
    }
    link->sent_at = 0;
    link->due = meta->fair + PROBE_SOON_NS;
    meta->nodes->links_changed = true; /* the blame also depends on which servers take blocks */
    /* UNAVAILABLE: the prober could not try. */
    if (body->status == DFS_UNAVAILABLE || link->failures == META_LINK_FAILURES || !is_settled(to))
        return;
    link->due = meta->fair;
    link->cause = body->status;
    if (link->failures++ == 0) {
        survey(meta, to);
        survey(meta, from);
    }
}

void meta_evidence_on_complaint(const struct dfs_meta *meta, struct meta_node *from, struct meta_node *to)
{
    if (from == NULL || !can_probe(from, to))
        from = next_partner(meta, to);
    if (from != NULL)
        (void)want_probe(from, to);
}

bool meta_evidence_is_awaited(const struct dfs_meta *meta, const struct meta_node *node)
{
    struct meta_node *partner =
        node->evidence.was_reached || node->evidence.is_blamed ? NULL : next_partner(meta, node);

    return partner != NULL && want_probe(partner, node);
}

/* Disks -------------------------------------------------------------------------------------------------- */

void meta_on_condition(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                       const struct dfs_m_condition *body)
{
    struct meta_node *node = meta_node_of_peer(meta, peer, request);

    if (node == NULL)
        return;
    if (body->has_many_readers < node->evidence.disk.has_many_readers) /* they explain why it was late */
        node->lateness = (struct meta_lateness){0};
    node->evidence.disk = *body;
    meta_garbage_note(meta, node);
    meta_node_judge(meta, node);
}

/* Blocks with a single replica need the disks first, unless they cannot be repaired anyway. */
static bool has_urgent_repair(const struct dfs_meta *meta)
{
    return meta->repair->one_copy > 0 && meta->repair->running > 0;
}

void meta_evidence_on_heartbeat(struct dfs_meta *meta, struct meta_node *node, uint32_t load)
{
    struct meta_evidence *evidence = &node->evidence;

    evidence->load = load;
    meta_repair_activity(meta->repair, node->index, load);
    meta_lateness_expire(&node->lateness, meta->fair);
    if (is_settled(node) && meta->fair >= evidence->probe_due)
        probe_routinely(meta, node);
    send_probes(meta, node);
    meta_rejoin_on_heartbeat(meta, node);
    if (meta->nodes->links_changed && meta->fair >= meta->nodes->blame_due)
        assign_blame(meta);
    if (is_settled(node) && evidence->disk.wants_scrub != 0 && meta->nodes->warm && !has_urgent_repair(meta))
        meta_send(meta, node->control.peer, 0, DFS_MSG_SCRUB, &(struct dfs_m_scrub){0});
    meta_node_judge(meta, node);
}
