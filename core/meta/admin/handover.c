#include "core/meta/admin/handover.h"

#include "core/env/marks.h"
#include "core/meta/access/audit.h"
#include "core/meta/access/hello.h"
#include "core/meta/admit/admit.h"
#include "core/meta/failover/in_sync.h"
#include "core/meta/journal/lead.h"
#include "core/meta/members/rejoin.h"
#include "core/meta/nodes/table.h"
#include "core/meta/failover/own_disk.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/persist/position.h"
#include "core/meta/failover/servers.h"
#include "core/meta/server/reply.h"

#include <stdio.h>
#include <string.h>

/* A standby's report must be this recent, which is two of its intervals. */
#define REPORT_FRESH_NS (5 * DFS_SECONDS)
/* The report of a call takes two short intervals. If it arrives sooner than this after the leader's last contact, the
 * caller may have reached both servers. */
#define SILENCE_NS (2 * DFS_SECONDS)
/* The time that the caller has to follow the standby's hint. */
#define FOLLOW_NS DFS_SECONDS
/* For this long, a leader without data servers reads the reports more often. */
#define HURRY_NS (6 * DFS_SECONDS)
/* The disk must be unfit for this long. By then a checkpoint has cured a single error, and the standbys have reported
 * whether theirs are in the same state. */
#define UNFIT_NS (8 * DFS_SECONDS)
/* So many heartbeat intervals without the heartbeats of most data servers are no burst of losses. */
#define DEAF_INTERVALS 10
/* The successor of an isolated leader may have the same problem. It keeps the term for this long, unless a new problem
 * arises, so that the term does not move back and forth. */
#define CALLED_NS (120 * DFS_SECONDS)
/* If a successor's disk is slow within CALLED_NS, the leader's load may be the cause. It then stays for this long. */
#define SLOW_SUCCESSOR_NS (3600 * DFS_SECONDS)

static bool can_lead(const struct dfs_meta *meta, const struct meta_server *server)
{
    return meta->now - server->heard_at < REPORT_FRESH_NS && server->told.ahead == 0 &&
           !meta->servers->is_engine_full && !meta_hosts_revokes(meta->hosts, &server->id) &&
           !dfs_id_equal(&server->id, &meta->config.node);
}

/* It would pass the term on at once. */
static bool has_wrong_clock(const struct dfs_meta *meta, const struct meta_server *server)
{
    const struct dfs_w_host *host = meta_hosts_find(&meta->hosts->record, &server->id);

    return host != NULL &&
           (meta_auth_primary_skew_s(&meta->hello->primary, &host->auth) != 0 || meta_server_skew_s(server) != 0) &&
           !meta_auth_primary_own_clock_is_wrong(meta, &meta->hello->primary);
}

bool meta_standby_is_fit(const struct dfs_meta *meta, const struct meta_server *server)
{
    return can_lead(meta, server) && !has_wrong_clock(meta, server) && !meta_disk_is_unfit(server->told.disk.state) &&
           !meta_standby_is_unreachable(meta, server) && meta_rejoin_stranded(meta, &server->id) == NULL;
}

static void begin(struct dfs_meta *meta, const struct meta_server *successor, const char *reason)
{
    char words[DFS_WORDS_BYTES_MAX];
    char label[META_SERVER_LABEL_BYTES];

    (void)snprintf(words, sizeof words, "transferring the leadership to the metadata server %s: %s",
                   meta_server_label(successor, label), reason);
    dfs_trace_note(&meta->env, DFS_OK, words);
    meta->lead->successor = successor->id;
    meta_position_tell_all(meta);
    meta_enter(meta, META_STOPPING, "command");
}

struct meta_result meta_on_hand_over(struct dfs_meta *meta, struct meta_request *request,
                                     const struct dfs_m_hand_over *body)
{
    const struct meta_server *server = meta_servers_find(meta->servers, &body->node);

    if (dfs_id_equal(&body->node, &meta->config.node))
        return meta_status(DFS_OK, NULL);
    if (server == NULL)
        return meta_status(DFS_NOT_FOUND, "no such standby metadata server; see dfs status");
    if (!can_lead(meta, server))
        return meta_status(DFS_REFUSED, "that standby is not following the journal; see dfs status");
    /* It would hand the term back. The agent of a host that is being removed has no choice. */
    if (meta_disk_is_unfit(server->told.disk.state) && request->peer->kind != META_PEER_STANDBY)
        return meta_status(DFS_REFUSED, "that standby cannot write to its metadata disk; see dfs status");
    if (has_wrong_clock(meta, server) && request->peer->kind != META_PEER_STANDBY)
        return meta_status(DFS_REFUSED, "that standby's clock is wrong; see dfs status");
    meta_audit_node(meta, request->peer, "leadership transferred", &body->node);
    meta_reply_status(meta, request->peer, request->id, DFS_OK, NULL);
    begin(meta, server, "an administrator requested it");
    return META_ANSWERED;
}

static void look_for_calls(struct dfs_meta *meta)
{
    struct meta_handover *handover = meta->handover;

    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (server->told.is_called != 0 && can_lead(meta, server) && !has_wrong_clock(meta, server) &&
            meta->fair - handover->reached_at >= SILENCE_NS + (meta->now - server->heard_at)) {
            handover->called_at = meta->fair;
            handover->called = server->id;
        }
    }
}

/* One data server proves little: it may be on this host, behind the same firewall. */
static bool is_reached(struct dfs_meta *meta)
{
    struct meta_handover *handover = meta->handover;
    const uint32_t *states = meta->nodes->states;
    const uint32_t in_contact = states[DFS_NODE_ACTIVE] + states[DFS_NODE_DRAINING] + states[DFS_NODE_JOINING];
    const uint32_t missing = states[DFS_NODE_SUSPECT] + states[DFS_NODE_EVICTED] - meta->nodes->forgotten;
    const bool has_grown = in_contact > handover->in_contact;

    handover->in_contact = in_contact;
    if (in_contact > missing + 2 * states[DFS_NODE_JOINING])
        handover->keeps_few_until = 0;
    return in_contact > 0 && (in_contact >= missing || has_grown || meta->fair < handover->keeps_few_until);
}

static void check_isolation(struct dfs_meta *meta)
{
    struct meta_handover *handover = meta->handover;
    const struct meta_nodes *nodes = meta->nodes;

    if (is_reached(meta))
        handover->reached_at = meta->nodes->warm ? meta->fair : dfs_time_max(meta->fair, handover->reached_at);
    if (meta->fair <= handover->reached_at || meta->servers->count < 2)
        return;
    if (meta->fair - handover->reached_at < HURRY_NS && nodes->states[DFS_NODE_MAINTENANCE] < nodes->count)
        meta_servers_hurry(meta);
    if (handover->called_at <= handover->reached_at) {
        look_for_calls(meta);
    } else if (meta->fair - handover->called_at >= FOLLOW_NS) {
        const struct meta_server *server = meta_servers_find(meta->servers, &handover->called);

        handover->called_at = 0;
        meta->lead->is_isolated = server != NULL && can_lead(meta, server);
        if (meta->lead->is_isolated)
            begin(meta, server, "data servers can reach it, but not this server");
    }
}

/* 0: it must not take over from an unfit leader. */
static unsigned rank_of(const struct dfs_meta *meta, const struct meta_server *server)
{
    if (!can_lead(meta, server) || has_wrong_clock(meta, server) || !meta_disk_is_fit(server->told.disk.state))
        return 0;
    if (meta_standby_is_unreachable(meta, server) ||
        (meta->lead->was_called && dfs_id_equal(&server->id, &meta->lead->predecessor)))
        return 1; /* it may be isolated */
    if (meta_disk_lags(meta, server))
        return 1;
    return server->told.disk.state == DFS_DISK_STATE_OK ? 3 : 2;
}

/* In the circle of all ids, starting at this server's. So repeated handovers try every server. */
static bool comes_before(const struct dfs_meta *meta, const struct dfs_id *a, const struct dfs_id *b)
{
    const bool is_a_later = dfs_id_compare(a, &meta->config.node) > 0;

    return is_a_later != (dfs_id_compare(b, &meta->config.node) > 0) ? is_a_later : dfs_id_compare(a, b) < 0;
}

/* Among those that meet the condition, unless that is NULL. Returns NULL if none can take over. */
static const struct meta_server *best_standby(const struct dfs_meta *meta,
                                              bool (*condition)(const struct dfs_meta *, const struct meta_server *))
{
    const struct meta_server *best = NULL;
    unsigned best_rank = 0;

    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const unsigned rank = rank_of(meta, &meta->servers->at[i]);

        if (condition != nullptr && !condition(meta, &meta->servers->at[i]))
            continue;
        if (rank > best_rank ||
            (rank == best_rank && rank > 0 && comes_before(meta, &meta->servers->at[i].id, &best->id))) {
            best = &meta->servers->at[i];
            best_rank = rank;
        }
    }
    return best;
}

/* It is connected, but its heartbeats or its inventory do not arrive. */
static bool is_stuck(const struct dfs_meta *meta, const struct meta_node *node)
{
    return (node->udp_blocked && !node->forgotten) ||
           (node->state == DFS_NODE_JOINING && dfs_reach_is_broken(meta_rejoin_reach(meta, node, &meta->config.node)));
}

static bool are_most_stuck(const struct dfs_meta *meta)
{
    const struct meta_nodes *nodes = meta->nodes;
    uint32_t blocked = 0;

    for (uint32_t i = 0; i < nodes->count; i++)
        blocked += is_stuck(meta, nodes->by_index[i]);
    return blocked > nodes->states[DFS_NODE_ACTIVE] + nodes->states[DFS_NODE_DRAINING];
}

/* Data servers whose connections work call no standby, so only a trial shows whether one would do better. */
static void check_heartbeats(struct dfs_meta *meta)
{
    struct meta_handover *handover = meta->handover;

    if (meta->fair < handover->count_at || meta->fair < handover->keeps_few_until)
        return;
    handover->count_at = meta->fair + meta->config.heartbeat_interval_ns;
    handover->deafness = are_most_stuck(meta) ? handover->deafness + 1 : 0;
    const struct meta_server *best = handover->deafness >= DEAF_INTERVALS ? best_standby(meta, nullptr) : NULL;

    if (best == NULL)
        return;
    meta->lead->is_isolated = true;
    begin(meta, best, "the inventories or the heartbeats of most data servers do not arrive here");
}

/* Their established connections still work, so these data servers call no standby either. */
static void check_probes(struct dfs_meta *meta)
{
    if (meta->fair < meta->handover->compare_at)
        return;
    meta->handover->compare_at = meta->fair + DFS_PROBE_RETRY_NS;
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (rank_of(meta, server) > 0 && !meta_standby_misses_datagrams(meta, server) &&
            meta_rejoin_prefers(meta, &server->id)) {
            meta->lead->is_isolated = true;
            begin(meta, server, "data servers can reach it, but most of their probes of this server fail");
            return;
        }
    }
}

/* With the stream, a successor serves only once another server has synced its first batch, unless they are a pair. */
static bool could_successor_commit(const struct dfs_meta *meta)
{
    uint32_t fit = 0;

    for (uint32_t i = 0; i < meta->servers->count; i++)
        fit += rank_of(meta, &meta->servers->at[i]) > 0;
    return !meta_lead_streams(meta->lead) || meta->servers->count <= 2 || fit >= 2;
}

static void check_disk(struct dfs_meta *meta)
{
    struct meta_handover *handover = meta->handover;
    const uint8_t state = meta_own_disk_report(meta).state;
    char reason[64];

    if (meta_disk_is_fit(state))
        handover->stays_until = 0;
    if (!meta_disk_is_unfit(state))
        handover->fit_at = meta->fair;
    if (meta->fair - handover->fit_at < UNFIT_NS || meta->fair < handover->stays_until)
        return;
    const struct meta_server *best = best_standby(meta, nullptr);

    if (best == NULL || !could_successor_commit(meta))
        return;
    (void)snprintf(reason, sizeof reason, "this server's disk %s", meta_disk_trouble(state));
    begin(meta, best, reason);
}

static bool is_much_faster(const struct dfs_meta *meta, const struct meta_server *server)
{
    return rank_of(meta, server) > 1 &&
           meta_sync_is_much_slower(meta_sync_time_of(meta, nullptr), meta_sync_time_of(meta, server));
}

/* Commits wait for the whole in-sync set, so a handover helps only if a set can be formed without this server. */
static bool has_enough_faster(const struct dfs_meta *meta)
{
    uint32_t faster = 0;

    for (uint32_t i = 0; i < meta->servers->count; i++)
        faster += is_much_faster(meta, &meta->servers->at[i]);
    return faster > (meta_lead_streams(meta->lead) ? meta_in_sync_wanted(meta->servers->count) : 0);
}

static void check_speed(struct dfs_meta *meta)
{
    struct meta_handover *handover = meta->handover;
    const struct meta_sync_time own = meta_sync_time_of(meta, nullptr);
    char reason[96];

    if (!own.is_slow)
        return;
    if (meta->lead->was_named && meta->fair - handover->led_at < CALLED_NS && handover->slow_stays_until == 0) {
        DFS_MARK(&meta->env, JOURNAL_SLOW_SUCCESSOR_STAYS);
        handover->slow_stays_until = meta->fair + SLOW_SUCCESSOR_NS;
    }
    if (meta->fair < handover->slow_stays_until || !has_enough_faster(meta))
        return;
    const struct meta_server *best = best_standby(meta, is_much_faster);

    DFS_ASSERT(best != nullptr);
    DFS_MARK(&meta->env, JOURNAL_SLOW_LEADER_LEAVES);
    (void)snprintf(reason, sizeof reason, "its disk takes %u ms for a sync, and this server's takes %u ms",
                   meta_sync_time_of(meta, best).ms, own.ms);
    begin(meta, best, reason);
}

/* The leader's clock decides whether tokens are valid. */
static void check_clock(struct dfs_meta *meta)
{
    const struct meta_server *best =
        meta_auth_primary_own_clock_is_wrong(meta, &meta->hello->primary) ? best_standby(meta, nullptr) : NULL;

    if (best != NULL)
        begin(meta, best, "this server's clock differs from those of the other control hosts");
}

/* Only a member of the in-sync set can take over, so it should be a fit one. */
static void rate_standbys(struct dfs_meta *meta)
{
    if (meta->handover->rated == meta->servers->hearings)
        return;
    meta->handover->rated = meta->servers->hearings;
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];
        struct meta_follower *follower = meta_stream_find(meta, &server->id);

        if (follower != NULL)
            follower->is_unfit = !meta_standby_is_fit(meta, server) || meta_disk_lags(meta, server);
    }
}

static void check_leadership(struct dfs_meta *meta)
{
    struct meta_handover *handover = meta->handover;

    if (handover->reached_at == 0) {
        /* Data servers may be in their longest back-off. */
        handover->reached_at = meta->fair + DFS_REJOIN_INTERVALS_MAX * meta->config.heartbeat_interval_ns;
        handover->fit_at = handover->led_at = meta->fair;
        handover->keeps_few_until = handover->stays_until = meta->lead->was_called ? meta->fair + CALLED_NS : 0;
    }
    rate_standbys(meta);
    check_isolation(meta);
    if (meta_is_serving(meta))
        check_heartbeats(meta);
    if (meta_is_serving(meta))
        check_probes(meta);
    if (meta_is_serving(meta))
        check_disk(meta);
    if (meta_is_serving(meta))
        check_speed(meta);
    if (meta_is_serving(meta))
        check_clock(meta);
}

void meta_handover_step(struct dfs_meta *meta)
{
    const struct meta_lead *lead = meta->lead;

    if (meta_is_serving(meta) && lead->phase == META_LEAD_LEADING)
        check_leadership(meta);
    else if (!dfs_id_is_zero(&lead->successor) && lead->phase == META_LEAD_FOLLOWING && !lead->claiming)
        meta_fail(meta, DFS_SUPERSEDED, "the leadership was transferred; this server is now a standby");
}
