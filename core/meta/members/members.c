#include "core/meta/members/members.h"

#include "core/base/mem.h"
#include "core/meta/copies/garbage.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/scan.h"
#include "core/meta/copies/verify.h"
#include "core/meta/members/evidence.h"
#include "core/meta/members/fitness.h"
#include "core/meta/persist/append.h"
#include "core/base/minmax.h"

#include <string.h>

/* Parts of a record that belong to modules above the table ----------------------------------------------- */

void meta_member_added(struct meta_node *node)
{
    meta_node_scan_init(node);
    meta_node_removals_init(node);
    meta_node_verifies_init(node);
    meta_node_lost_init(node);
}

void meta_member_removed(struct dfs_meta *meta, struct meta_node *node)
{
    meta_node_scan_close(node);
    meta_node_removals_close(meta, node);
    meta_node_verifies_close(node);
    meta_node_lost_close(node);
    dfs_free(node->duplicate);
    meta_node_keys_close(node);
}

/* Transitions -------------------------------------------------------------------------------------------- */

/* Only during start-up, when no repair could choose it as a target. */
static bool takes_early_writes(const struct dfs_meta *meta, const struct meta_node *node)
{
    return !meta->nodes->warm && node->is_early && node->member.heartbeat_seen && !node->member.draining &&
           meta_member_is_well(&node->member, meta->config.heartbeat_interval_ns, meta->fair) &&
           !meta_nodes_has_backlog(meta, node->index);
}

/* A drained server may be switched off at any moment, so its copies stay in no state. */
static uint8_t rights_of(const struct dfs_meta *meta, const struct meta_node *node)
{
    const uint8_t orders = node->member.linked && node->control.peer != NULL ? META_RIGHT_SOURCE : 0;
    const uint8_t target = node->member.fenced ? 0 : META_RIGHT_TARGET;
    const uint8_t copies =
        node->member.draining || node->is_written_off ? META_RIGHT_COUNTS : META_RIGHT_COUNTS | META_RIGHT_STAYS;

    switch (node->state) {
    case DFS_NODE_JOINING:
        return (node->counts ? copies : 0) | (takes_early_writes(meta, node) ? target : 0);
    case DFS_NODE_ACTIVE:
        return copies | orders | target;
    case DFS_NODE_SUSPECT:
    case DFS_NODE_DRAINING:
        return copies | orders;
    case DFS_NODE_MAINTENANCE:
        return copies;
    case DFS_NODE_EVICTED:
        return 0;
    case DFS_NODE_STATE_COUNT:
        break;
    }
    dfs_unreachable("unexpected data server state");
}

static void reads_follow(struct dfs_meta *meta, struct meta_node *node)
{
    enum meta_reads reads = meta_nodes_is_early(meta, node->index) ? META_READS_UNCERTAIN : META_READS_NONE;

    if (meta_nodes_serves(meta, node->index))
        reads = node->member.draining ? META_READS_UNCERTAIN : META_READS_FULL;
    if (reads == meta_room_reads(&meta->nodes->rooms, node->index))
        return;
    meta_room_need(&meta->nodes->rooms, node->index)->reads = (uint8_t)reads;
    if (node->state != DFS_NODE_EVICTED) /* its replicas are leaving the map */
        meta_recount_begin(meta, node);
}

static void rights_follow(struct dfs_meta *meta, struct meta_node *node)
{
    const uint8_t before = meta_room_rights(&meta->nodes->rooms, node->index);
    const uint8_t rights = rights_of(meta, node);

    reads_follow(meta, node);
    if (rights == before)
        return;
    meta_repair_rights(meta->repair, node->index, rights, meta->fair);
    if ((before & META_RIGHT_SOURCE) != 0 && (rights & META_RIGHT_SOURCE) == 0)
        meta_verify_node_lost(meta, node);
}

static void set_in_ring(struct dfs_meta *meta, struct meta_node *node)
{
    struct dfs_keyring *ring = &meta->nodes->ring;
    const bool in = meta_member_in_ring(node->state) || meta_nodes_is_early(meta, node->index);

    if (in == dfs_keyring_has(ring, node->index))
        return;
    if (in)
        dfs_keyring_add(ring, node->index, &node->id, node->capacity_bytes);
    else
        dfs_keyring_remove(ring, node->index);
}

static void trace_node(struct dfs_meta *meta, const struct meta_node *node, enum dfs_trace_kind kind, uint64_t b)
{
    const struct dfs_trace trace = {.kind = kind,
                                    .node = node->id,
                                    .name = node->name,
                                    .a = node->member.incarnation,
                                    .b = b,
                                    .text = kind == DFS_TRACE_EVICTED ? node->gone : NULL};

    dfs_trace_put(&meta->env, &trace);
}

/* It has answered a question since it was suspected, or has joined without a single heartbeat. What it said just after its last one tells nothing. */
static bool lacks_heartbeats_only(const struct dfs_meta *meta, const struct meta_node *node)
{
    const struct meta_peer *peer = node->control.peer;

    return peer != NULL && (!node->member.heartbeat_seen ||
                            peer->heard_at > dfs_time_add(node->member.heard_at, meta->config.heartbeat_interval_ns));
}

/* Why the server went, by what is known at that moment. */
static const char *reason(const struct dfs_meta *meta, const struct meta_node *node, const char *why)
{
    const struct meta_control *control = &node->control;

    if (strcmp(why, "store_lost") == 0)
        return "the server is running, but its blocks are missing: its disk is not mounted, has failed or was "
               "replaced";
    if (strcmp(why, "forget") == 0)
        return "an administrator removed the server from the cluster";
    if (node->member.leaving)
        return META_WORDS_MAINTENANCE_EXPIRED;
    if (control->peer == NULL && control->certificate_s != 0 && control->certificate_s <= meta->wall / DFS_SECONDS)
        return "the server's certificate has expired, so it cannot connect";
    if (control->peer == NULL)
        return "the server's connection closed and its heartbeats stopped: the process or its host is down";
    if (node->udp_blocked)
        return "the server is connected, but no heartbeats arrive: UDP to the metadata server is blocked";
    return "the server stopped responding without closing its connection: the network failed, or its host hangs";
}

static void on_evicted(struct dfs_meta *meta, struct meta_node *node, const char *why)
{
    DFS_ASSERT(meta_is_serving(meta));
    node->udp_blocked =
        strcmp(why, "store_lost") != 0 && strcmp(why, "forget") != 0 && lacks_heartbeats_only(meta, node);
    meta_node_gone(meta, node, reason(meta, node, why));
    trace_node(meta, node, DFS_TRACE_EVICTED, node->heard_mono);
    meta->counters.evictions++;
    node->member.present = false;
    meta_evidence_reset(meta, node);
    if (node->counts)
        node->absence.gone_at = dfs_time_max(meta->fair, 1);
    node->counts = false;
    node->absence.flaps++;
    node->absence.flaps_at = meta->fair;
    meta_inventory_free(node->inventory);
    node->inventory = NULL;
    meta_removals_drop(meta, node);
    meta_scan_begin(meta, node, META_SCAN_DROP, META_REPAIR_LOSS);
    /* So that the next start of metadata does not wait for this server. Nothing else depends on the record: the incarnation is void either way. */
    meta_append_node(meta, node);
    meta_node_ask_rejoin(meta, node,
                         "this data server was declared failed (evicted) because it missed two consecutive heartbeats");
    meta_safety_test(meta);
}

static void on_suspected(struct dfs_meta *meta, struct meta_node *node)
{
    trace_node(meta, node, DFS_TRACE_SUSPECTED, 0);
    meta_node_probe(meta, node); /* if it answers, only its heartbeats are lost */
}

static void on_settled(struct dfs_meta *meta, struct meta_node *node)
{
    DFS_ASSERT(node->member.inventory_done && node->inventory == NULL);
    node->member.was_active = true;
    trace_node(meta, node, DFS_TRACE_JOINED, 0);
    while (node->absence.flaps > 0 &&
           meta->fair - node->absence.flaps_at >= META_FLAP_INTERVALS * meta->config.heartbeat_interval_ns) {
        node->absence.flaps /= 2;
        node->absence.flaps_at += META_FLAP_INTERVALS * meta->config.heartbeat_interval_ns;
    }
    meta_repair_flaps(meta->repair, node->index, node->absence.flaps);
    if (!node->counts) {
        /* It had been away: its good copies are adopted now. */
        node->counts = true;
        meta_scan_begin(meta, node, META_SCAN_EVALUATE, META_REPAIR_NEWS);
    }
    meta_removals_resend(meta, node);
    meta_safety_met(meta, node);
}

static void node_enter(struct dfs_meta *meta, struct meta_node *node, enum dfs_node_state next, const char *why)
{
    const enum dfs_node_state before = node->state;

    DFS_GATE(&meta->env, &meta_member_gate, node->state, next, why);
    DFS_ASSERT(meta->nodes->states[before] > 0);
    meta->nodes->states[before]--;
    meta->nodes->states[next]++;
    set_in_ring(meta, node);
    if (next == DFS_NODE_EVICTED)
        on_evicted(meta, node, why);
    else if (next == DFS_NODE_SUSPECT)
        on_suspected(meta, node);
    if (before == DFS_NODE_JOINING && (next == DFS_NODE_ACTIVE || next == DFS_NODE_DRAINING))
        on_settled(meta, node);
    rights_follow(meta, node);
    if ((before == DFS_NODE_DRAINING) != (next == DFS_NODE_DRAINING) && next != DFS_NODE_EVICTED)
        meta_scan_begin(meta, node, META_SCAN_EVALUATE, META_REPAIR_NEWS);
}

static void set_timer(struct dfs_meta *meta, struct meta_node *node)
{
    dfs_time_ns at = meta_member_deadline(&node->member, meta->config.heartbeat_interval_ns, meta->fair);

    if (node->state == DFS_NODE_JOINING && node->counts)
        at = dfs_time_min(at, node->counts_until);
    if (at == DFS_NEVER)
        dfs_heap_remove(&meta->nodes->timers, &node->timer);
    else
        dfs_heap_set(&meta->nodes->timers, &node->timer, at);
}

void meta_member_refresh(struct dfs_meta *meta, struct meta_node *node, const char *why)
{
    const enum dfs_node_state next = meta_member_state(&node->member, meta->config.heartbeat_interval_ns, meta->fair);

    if (meta_node_update_write_off(meta, node))
        meta_scan_begin(meta, node, META_SCAN_EVALUATE, META_REPAIR_NEWS);
    if (next != node->state)
        node_enter(meta, node, next, why);
    else
        rights_follow(meta, node);
    if (node->state == DFS_NODE_JOINING && node->counts && meta->fair >= node->counts_until) {
        node->counts = false;
        rights_follow(meta, node);
        meta_scan_begin(meta, node, META_SCAN_EVALUATE, META_REPAIR_LOSS);
    }
    set_in_ring(meta, node);
    set_timer(meta, node);
}

/* Incarnations ------------------------------------------------------------------------------------------- */

/* An inventory that was broken off has left its marks: rare, so all at once. */
static void clear_marks(struct dfs_meta *meta, struct meta_node *node)
{
    meta_copy_no no = meta_blockmap_node_first(meta->map, node->index);

    if (node->inventory == NULL || node->inventory->pages == 0)
        return;
    while (no != 0) {
        meta_blockmap_flags(meta->map, no, 0, META_COPY_SEEN);
        no = meta_blockmap_copy(meta->map, no)->node_next;
    }
}

void meta_member_begin(struct dfs_meta *meta, struct meta_node *node, struct meta_peer *peer, uint64_t incarnation)
{
    const enum dfs_node_state before = node->state;

    DFS_ASSERT(incarnation <= meta->nodes->incarnation && node->scan->kind != META_SCAN_DROP);
    if (meta_node_reported_state(node) == DFS_NODE_MAINTENANCE)
        node->absence.returned_at = meta->fair;
    clear_marks(meta, node);
    meta_scan_break_off(node);
    meta_inventory_free(node->inventory);
    node->inventory = NULL;
    meta_removals_drop(meta, node);
    meta_lost_forget(node);
    meta_member_join(&node->member, incarnation, meta->fair);
    node->inventory = dfs_alloc_zero(sizeof *node->inventory);
    node->counts = before == DFS_NODE_JOINING ? node->counts : before != DFS_NODE_EVICTED;
    node->counts_until = meta->fair + META_JOINING_INTERVALS * meta->config.heartbeat_interval_ns;
    node->is_early = node->expected && meta_blockmap_node_first(meta->map, node->index) == 0;
    node->control.rejoin_asked = false;
    node->control.rejoin_since = 0;
    node->report.applied = 0;
    node->report.digest = 0;
    if (node->is_early)
        node->report.blocks = 0;
    node->heard_mono = meta->now;
    meta_evidence_reset(meta, node);
    meta_node_keys_init(meta, node);
    meta_node_link(meta, node, peer);
    if (before == DFS_NODE_JOINING)
        node_enter(meta, node, DFS_NODE_JOINING, "join");
    meta_member_refresh(meta, node, "join");
    /* Its domains may have changed. The end of its inventory has all of its blocks evaluated. */
    meta_node_locate(meta->nodes, node);
}

void meta_member_unlinked(struct dfs_meta *meta, struct meta_peer *peer)
{
    struct meta_node *node = peer->node == META_NODE_NONE ? NULL : meta_node_at(meta, peer->node);

    if (node == NULL || node->control.peer != peer)
        return;
    node->control.peer = NULL;
    node->control.unlinked_at = dfs_time_max(meta->fair, 1);
    node->member.linked = false;
    if (!meta_is_serving(meta))
        return;
    const enum dfs_node_state before = node->state;

    meta_repair_end_from(meta->repair, node->index, meta->fair);
    meta_removals_resend(meta, node);
    meta_member_refresh(meta, node, "closed");
    if (node->state == before)
        DFS_GATE_STAY(&meta->env, &meta_member_gate, before, "closed");
}

void meta_member_space(struct dfs_meta *meta, struct meta_node *node, uint64_t capacity_bytes, uint64_t free_bytes)
{
    node->capacity_bytes = capacity_bytes;
    node->free_bytes = free_bytes;
    const uint64_t reserve = meta_node_reserve(meta, node);

    meta_garbage_note(meta, node);
    if (dfs_keyring_has(&meta->nodes->ring, node->index))
        dfs_keyring_weigh(&meta->nodes->ring, node->index, capacity_bytes);
    meta_repair_room(meta->repair, node->index,
                     (struct meta_room_report){.capacity_bytes = capacity_bytes,
                                               .reserve_bytes = reserve,
                                               .free_bytes = free_bytes,
                                               .rejects_writes = free_bytes == DFS_ROOM_NONE},
                     meta->fair);
}
