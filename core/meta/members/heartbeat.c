/*
 * heartbeat.c - HEARTBEAT datagrams: the only messages that count against eviction.
 *
 * A heartbeat counts by its tag under the key of the incarnation, not by its address. Late, duplicated, replayed and forged ones change nothing.
 */
#include "core/meta/members/heartbeat.h"

#include "core/meta/journal/lead.h"
#include "core/meta/members/evidence.h"
#include "core/meta/members/members.h"
#include "core/meta/persist/position.h"

/* How often a data server is asked something that it answers at once, to see how long that takes. */
#define PROBE_INTERVALS 7

/* One that was slow is asked sooner. */
static dfs_duration_ns probe_interval(const struct dfs_meta *meta, const struct meta_node *node)
{
    return (node->control.took_ns >= META_SLOW_NS ? 1 : PROBE_INTERVALS) * meta->config.heartbeat_interval_ns;
}

/* Not while another metadata server may lead: then the data server leaves this one, and finds that. */
static void acknowledge(struct dfs_meta *meta, struct meta_node *node, const struct dfs_addr *to)
{
    if (meta_lead_is_cut_off(meta->lead))
        return;
    const struct dfs_m_heartbeat_ack ack = {
        .node = node->id,
        .incarnation = node->member.incarnation,
        .sequence = node->member.sequence,
        .epoch = meta->epoch,
        .journal = meta_position_of_journal(meta),
        .applied = node->report.applied,
    };
    uint8_t bytes[DFS_DATAGRAM_BYTES_MAX];
    const size_t count = dfs_datagram_encode(DFS_MSG_HEARTBEAT_ACK, &ack, &node->keys.heartbeat, bytes);

    meta->env.net->datagram(meta->env.ctx, to, bytes, count);
}

static void say_stay(struct dfs_meta *meta, const struct meta_node *node, const char *event)
{
    DFS_GATE_STAY(&meta->env, &meta_member_gate, node->state, event);
}

static void accept(struct dfs_meta *meta, struct meta_node *node, const struct dfs_m_heartbeat *beat)
{
    const enum dfs_node_state before = node->state;

    meta->counters.heartbeats++;
    node->heard_mono = meta->now;
    node->udp_blocked = false;
    meta_member_space(meta, node, beat->capacity_bytes, beat->free_bytes);
    /* The two digests can be compared only when the map has every change that the server has counted. */
    if (node->member.inventory_done && !node->control.rejoin_asked && beat->change == node->report.applied &&
        beat->digest != node->report.digest) {
        meta->counters.digests_wrong++;
        meta_node_ask_rejoin(meta, node,
                             "the data server's blocks differ from the metadata server's records; the data server must "
                             "resend its list of blocks");
    }
    /* During an inventory an answer would hide that no page comes. */
    if (node->member.inventory_done && meta->fair - node->control.asked_at >= probe_interval(meta, node))
        meta_node_probe(meta, node);
    meta_control_test(meta, node, beat->change);
    meta_member_refresh(meta, node, "heartbeat");
    meta_evidence_on_heartbeat(meta, node, beat->load);
    if (node->state == before)
        say_stay(meta, node, "heartbeat");
}

void meta_members_on_datagram(struct dfs_meta *meta, const struct dfs_addr *from, const uint8_t *bytes, size_t count)
{
    struct meta_counters *counters = &meta->counters;
    union dfs_any_message message;
    const struct dfs_m_heartbeat *beat = &message.heartbeat;
    struct meta_node *node;
    uint32_t number;

    if (dfs_datagram_decode(bytes, count, &number, &message) != DFS_OK || number != DFS_MSG_HEARTBEAT ||
        (node = meta_node_by_id(meta, &beat->node)) == NULL) {
        counters->datagrams_bad++;
        return;
    }
    if (beat->incarnation != node->member.incarnation || !node->member.present) {
        /* There is no key to check it by. The server learns of its eviction on the control connection, or by the missing acknowledgement. */
        counters->heartbeats_stale++;
        say_stay(meta, node, "heartbeat_stale");
        return;
    }
    if (node->member.join_pending || !dfs_datagram_check(bytes, count, &node->keys.heartbeat)) {
        counters->heartbeats_forged++;
        say_stay(meta, node, "heartbeat_forged");
        return;
    }
    switch (meta_member_hear(&node->member, beat->incarnation, beat->sequence, beat->fenced != 0, meta->fair)) {
    case META_HEARD_NEW:
        accept(meta, node, beat);
        if (node->member.present && !meta_control_is_away(meta, node))
            acknowledge(meta, node, from);
        return;
    case META_HEARD_AGAIN:
        counters->heartbeats_again++;
        say_stay(meta, node, "heartbeat_again");
        if (!meta_control_is_away(meta, node))
            acknowledge(meta, node, from);
        return;
    case META_HEARD_LATE:
        counters->heartbeats_late++;
        say_stay(meta, node, "heartbeat_late");
        return;
    case META_HEARD_STALE:
        counters->heartbeats_stale++;
        return;
    }
    dfs_unreachable("unexpected result of checking a heartbeat");
}
