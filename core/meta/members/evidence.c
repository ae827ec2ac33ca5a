#include "core/meta/members/evidence.h"

#include "core/meta/copies/repair.h"
#include "core/meta/members/fitness.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"

#include <stdio.h>

#define PROBE_FIRST_NS (5 * DFS_SECONDS)
#define PROBE_EVERY_NS (15 * DFS_SECONDS)
#define PROBE_SOON_NS (3 * DFS_SECONDS)

void meta_evidence_reset(struct dfs_meta *meta, struct meta_node *node)
{
    node->evidence = (struct meta_evidence){
        .probe_due = meta->fair + (node->evidence.failures > 0 ? 0 : PROBE_FIRST_NS), .prober = node->index};
    meta_node_judge(meta, node);
}

/* Probes ------------------------------------------------------------------------------------------------- */

static bool is_settled(const struct meta_node *node)
{
    return (node->state == DFS_NODE_ACTIVE || node->state == DFS_NODE_DRAINING) && node->control.peer != NULL;
}

/* Peers take turns. One on the same host would reach a loopback address, and an unreachable one may reach nobody. */
static struct meta_node *next_prober(const struct dfs_meta *meta, const struct meta_node *node)
{
    const struct meta_nodes *nodes = meta->nodes;
    const uint16_t host = dfs_keyring_domain(&nodes->ring, node->index).host;
    struct meta_node *best = NULL;
    unsigned best_score = 0;

    for (uint32_t i = 1; i <= nodes->count && best_score < 4; i++) {
        struct meta_node *peer = nodes->by_index[(node->evidence.prober + i) % nodes->count];
        const unsigned score = 1 + (dfs_keyring_domain(&nodes->ring, peer->index).host != host ? 1u : 0) +
                               (meta_node_is_unreachable(peer) ? 0 : 2u);

        if (peer != node && is_settled(peer) && peer->control.version >= DFS_PROTOCOL_7 && score > best_score) {
            best = peer;
            best_score = score;
        }
    }
    return best;
}

static void probe(struct dfs_meta *meta, struct meta_node *node)
{
    struct meta_evidence *evidence = &node->evidence;
    struct meta_node *prober = next_prober(meta, node);

    /* If no result arrives, the prober has failed, and the next one tries. */
    evidence->probe_due = meta->fair + dfs_time_max(PROBE_EVERY_NS, 2 * meta->config.connect_timeout_ns);
    evidence->is_probing = prober != NULL;
    if (prober == NULL) {
        evidence->failures = 0;
        return;
    }
    evidence->prober = prober->index;
    evidence->probed_at = meta->fair;
    meta_send(meta, prober->control.peer, 0, DFS_MSG_PROBE,
              &(struct dfs_m_probe){.node = node->id, .addr = node->addr, .serial = evidence->probed_at});
}

static void log_reach(struct dfs_meta *meta, const struct meta_node *node)
{
    char words[DFS_WORDS_BYTES_MAX];
    char label[META_LABEL_BYTES];
    char addr[DFS_HOST_TEXT_BYTES];
    const bool fails = meta_node_is_unreachable(node);

    (void)snprintf(words, sizeof words,
                   fails ? "other data servers cannot reach %s at %s; check its address and the firewall"
                         : "other data servers can reach %s at %s again",
                   meta_node_label(meta, node, label), dfs_addr_text(&node->addr, addr));
    dfs_trace_note(&meta->env, fails ? DFS_UNREACHABLE : DFS_OK, words);
}

void meta_on_probed(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_probed *body)
{
    struct meta_node *node = meta_node_by_id(meta, &body->node);

    (void)request;
    if (node == NULL || !node->evidence.is_probing || node->evidence.prober != peer->node ||
        node->evidence.probed_at != body->serial)
        return;
    struct meta_evidence *evidence = &node->evidence;
    const bool was_unreachable = meta_node_is_unreachable(node);

    evidence->is_probing = false;
    if (body->status == DFS_OK) {
        evidence->failures = 0;
        evidence->probe_due = meta->fair + PROBE_EVERY_NS;
    } else if (body->status == DFS_UNAVAILABLE || was_unreachable) { /* the former: the prober could not try */
        evidence->probe_due = meta->fair + PROBE_SOON_NS;
    } else {
        evidence->failures++;
        evidence->cause = (enum dfs_status)body->status;
        evidence->probe_due = meta->fair;
    }
    if (meta_node_is_unreachable(node) != was_unreachable)
        log_reach(meta, node);
    meta_node_judge(meta, node);
}

void meta_evidence_on_complaint(const struct dfs_meta *meta, struct meta_node *node)
{
    struct meta_evidence *evidence = &node->evidence;

    if (!evidence->is_probing)
        evidence->probe_due =
            dfs_time_min(evidence->probe_due, dfs_time_max(meta->fair, evidence->probed_at + PROBE_SOON_NS));
}

/* Disks -------------------------------------------------------------------------------------------------- */

void meta_on_condition(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                       const struct dfs_m_condition *body)
{
    struct meta_node *node = meta_node_of_peer(meta, peer, request);

    if (node == NULL)
        return;
    node->evidence.disk = *body;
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
    meta_lateness_expire(&node->lateness, meta->fair);
    if (is_settled(node) && meta->fair >= evidence->probe_due)
        probe(meta, node);
    if (is_settled(node) && evidence->disk.wants_scrub != 0 && meta->nodes->warm && !has_urgent_repair(meta))
        meta_send(meta, node->control.peer, 0, DFS_MSG_SCRUB, &(struct dfs_m_scrub){0});
    meta_node_judge(meta, node);
}
