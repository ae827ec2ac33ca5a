/*
 * zones: a write grant, and a copy by repair, uses as many zones as it can. The checker counts a zone only if it has a
 * server that metadata could certainly have chosen: ACTIVE for a while, not suspected, without a fault of its own or of
 * metadata, and with half of its disk free. Suspected servers get no blocks, but no server may stay a suspect for ever.
 */
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/wire/grant.h"
#include "sim/checkers/checkers.h"
#include "sim/model/copies.h"
#include "sim/nemesis/nemesis.h"

#include <string.h>

/* A server must have been free of faults and suspicion for this many intervals. */
#define CALM_INTERVALS 4

/* A suspected server may be left out for this many intervals. The longest case without a new fault is a control
 * connection that is dead in one direction. Metadata stops acknowledging after ten intervals. The server notices the
 * end of its lease three intervals later, and then tries to join every five intervals at the latest. */
#define SUSPECT_INTERVALS_MAX 20

/* After a copy has failed, metadata avoids its target for a while, and a worse zone may then be right. So no copy is
 * judged for this time. */
#define AVOIDED_NS (60 * DFS_SECONDS)

#define ZONES_MAX 64 /* a set of zones has this many bits */

/* Copies of the same block that may be running. Their targets' zones are taken. */
#define ORDERS_MAX 256

struct order {
    struct dfs_block_id block;
    uint32_t target;
};

/* Only new grants are judged: those of an upload that waits are repeated for half a minute or longer. Thousands are
 * remembered, in sets by their hash. A set of GRANT_WAYS forgets the grant that was sent least recently. */
#define GRANT_SETS 512
#define GRANT_WAYS 8

struct grant_set {
    struct dfs_block_id blocks[GRANT_WAYS]; /* most recently sent first */
};

struct state {
    struct grant_set grants[GRANT_SETS];
    struct order orders[ORDERS_MAX];
    size_t orders_next;
    dfs_time_ns *suspected_at;
    struct room {
        uint64_t now; /* free bytes, from the newest heartbeat that arrived */
        uint64_t before;
    } * rooms;
    dfs_time_ns copy_failed_at;
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    state->suspected_at = dfs_alloc_zero_array(run->cluster->options.data + 1, sizeof *state->suspected_at);
    state->rooms = dfs_alloc_zero_array(run->cluster->options.data + 1, sizeof *state->rooms);
    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        state->suspected_at[i] = DFS_NEVER;
    state->copy_failed_at = DFS_NEVER;
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_free(state->suspected_at);
    dfs_free(state->rooms);
}

static uint64_t zone_bit(const struct sim_run *run, uint32_t data)
{
    return UINT64_C(1) << run->cluster->data[data].has.zone;
}

/* As metadata sees the server; ACTIVE when it does not know it. */
static enum dfs_node_state state_of(const struct sim_run *run, uint32_t data)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct dfs_meta_node_view view;

    for (size_t i = 0; meta != NULL && dfs_meta_node_at(meta, i, &view); i++) {
        if (sim_checker_data_index(run, &view.node) == data)
            return view.state;
    }
    return DFS_NODE_ACTIVE;
}

/* The server is suspected, or is joining again. */
static bool is_no_target(const struct sim_run *run, uint32_t data)
{
    return state_of(run, data) != DFS_NODE_ACTIVE;
}

/* The server is suspected, or was a moment ago: a heartbeat may have been lost, or a connection may have ended. */
static bool is_excused(const struct sim_run *run, const struct state *state, uint32_t data)
{
    const dfs_duration_ns interval = (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;
    const dfs_time_ns since = state->suspected_at[data];

    if (since == DFS_NEVER)
        return false;
    const dfs_duration_ns past = sim_world_now(run->world) - since;

    return past < CALM_INTERVALS * interval || (past < SUSPECT_INTERVALS_MAX * interval && is_no_target(run, data));
}

static bool is_certain(struct sim_run *run, const struct state *state, uint32_t data)
{
    const dfs_duration_ns calm = CALM_INTERVALS * (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;
    const dfs_time_ns now = sim_world_now(run->world);
    const dfs_time_ns since = sim_copies_active_since(run, data);
    const uint64_t enough = run->cluster->data[data].has.disk.capacity_bytes / 2;

    if (since == DFS_NEVER || now - since < calm ||
        (run->nemesis != NULL &&
         (sim_nemesis_touches(run->nemesis, 2 + data, calm) ||
          sim_nemesis_touches_metadata(run->nemesis, calm)))) /* it may have heard nobody since */
        return false;
    /* The newest heartbeat may have come between the choice and its answer, which waits for the log. */
    return state->rooms[data].now >= enough && state->rooms[data].before >= enough && !is_excused(run, state, data);
}

static bool is_judged(const struct sim_run *run)
{
    return run->zero != DFS_NEVER && run->cluster->options.zones > 1 && run->cluster->options.zones <= ZONES_MAX;
}

/* Tells whether a grant for this block was sent before, and remembers it. */
static bool is_sent_again(struct state *state, const struct dfs_block_id *block)
{
    struct dfs_block_id *blocks = state->grants[dfs_hash64(0, block, sizeof *block) % GRANT_SETS].blocks;
    size_t at = 0;

    while (at < GRANT_WAYS && memcmp(&blocks[at], block, sizeof *block) != 0)
        at++;
    const bool again = at < GRANT_WAYS;

    memmove(&blocks[1], &blocks[0], (again ? at : GRANT_WAYS - 1) * sizeof blocks[0]);
    blocks[0] = *block;
    return again;
}

/* A later generation avoids servers that failed, and a grant with fewer copies than wanted had no choice. */
static bool is_first_choice(const struct sim_run *run, const struct dfs_block_id *block, uint32_t copies)
{
    return block->generation == 1 && copies >= (uint32_t)run->cluster->options.settings.replication;
}

static void check_grant(struct sim_run *run, struct state *state, const struct dfs_w_grant *grant)
{
    const struct dfs_block_id block = {grant->block.file, grant->block.index, grant->block.generation};
    uint64_t used = 0;
    uint64_t there = 0;

    for (uint32_t i = 0; i < grant->replicas_count; i++) {
        const uint32_t node = sim_checker_data_index(run, &grant->replicas[i].node);

        used |= node != UINT32_MAX ? zone_bit(run, node) : 0;
    }
    const uint32_t has = (uint32_t)__builtin_popcountll(used);

    if (is_sent_again(state, &block) || has >= grant->replicas_count || has >= run->cluster->options.zones ||
        !is_first_choice(run, &block, grant->replicas_count))
        return;
    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        there |= is_certain(run, state, i) ? zone_bit(run, i) : 0;
    if ((there & ~used) != 0)
        sim_run_violation(run, "zones", sim_cluster_meta_host(run->cluster),
                          "block %u was placed in %u zones for %u copies, though another zone has a server that is fit",
                          grant->block.index, has, grant->replicas_count);
}

static void on_plan(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_put_plan *plan = seen->body;

    (void)when;
    for (uint32_t i = 0; plan != NULL && is_judged(run) && i < plan->grants_count; i++)
        check_grant(run, arg, &plan->grants[i]);
}

static void on_placed(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_put_placed *placed = seen->body;

    (void)when;
    for (uint32_t i = 0; placed != NULL && is_judged(run) && i < placed->grants_count; i++)
        check_grant(run, arg, &placed->grants[i]);
}

static uint64_t ordered(const struct sim_run *run, const struct state *state, const struct dfs_block_id *block)
{
    uint64_t zones = 0;

    for (size_t i = 0; i < ORDERS_MAX; i++) {
        if (memcmp(&state->orders[i].block, block, sizeof *block) == 0)
            zones |= zone_bit(run, state->orders[i].target);
    }
    return zones;
}

/* The servers that have the block, or were told to get it. */
static struct sim_host_set servers_of(const struct state *state, const struct sim_block *block)
{
    struct sim_host_set servers = {{0}};

    for (uint32_t i = 0; i < block->holders_count; i++)
        sim_host_set_add(&servers, block->holders[i].data);
    for (size_t i = 0; i < ORDERS_MAX; i++) {
        if (memcmp(&state->orders[i].block, &block->id, sizeof block->id) == 0)
            sim_host_set_add(&servers, state->orders[i].target);
    }
    return servers;
}

/* Zones of those of the servers on which metadata counts, without `but`. */
static uint64_t zones_of_copies(struct sim_run *run, const struct sim_host_set *servers, uint32_t but,
                                uint32_t *ret_count)
{
    uint64_t zones = 0;

    *ret_count = 0;
    for (uint32_t holder = 0; holder < run->cluster->options.data; holder++) {
        if (holder == but || !sim_host_set_has(servers, holder) || state_of(run, holder) == DFS_NODE_EVICTED)
            continue;
        zones |= zone_bit(run, holder);
        ++*ret_count;
    }
    return zones;
}

/* The block has all its copies, or they are on their way. So this one replaces another. true: the copies can be in as many zones as before. */
static bool is_good_move(struct sim_run *run, const struct state *state, const struct sim_block *block, uint32_t target)
{
    const struct sim_host_set servers = servers_of(state, block);
    uint32_t count;
    const uint64_t before = zones_of_copies(run, &servers, target, &count);

    if (count < (uint32_t)run->cluster->options.settings.replication)
        return false;
    for (uint32_t i = 0; i < block->holders_count; i++) {
        const uint64_t after = zones_of_copies(run, &servers, block->holders[i].data, &count) | zone_bit(run, target);

        if (__builtin_popcountll(after) >= __builtin_popcountll(before))
            return true;
    }
    return false;
}

static void on_copy(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_copy *copy = seen->body;
    struct state *state = arg;
    uint64_t used = 0;
    uint64_t maybe = 0;
    uint64_t there = 0;

    (void)when;
    if (copy == NULL || !is_judged(run) ||
        (state->copy_failed_at != DFS_NEVER && sim_world_now(run->world) - state->copy_failed_at < AVOIDED_NS))
        return;
    const struct dfs_w_block *id = &copy->order.block;
    const struct dfs_block_id block_id = {id->file, id->index, id->generation};
    const struct sim_block *block = sim_copies_block(run->copies, &block_id);
    const uint32_t target = sim_checker_data_index(run, &copy->order.target);

    /* `used`: zones of copies on servers without any doubt. `maybe`: zones of copies that metadata may still count on;
     * another copy there is not wanted either. */
    for (uint32_t i = 0; block != NULL && i < block->holders_count; i++) {
        const uint32_t holder = block->holders[i].data;

        if (holder == target)
            continue;
        maybe |= zone_bit(run, holder);
        if (is_certain(run, state, holder) && sim_copies_has(run, holder, block))
            used |= zone_bit(run, holder);
    }
    if (target == UINT32_MAX)
        return;
    const bool beside = (used & zone_bit(run, target)) != 0;

    used |= maybe | (beside ? ordered(run, state, &block_id) : 0);
    state->orders[state->orders_next++ % ORDERS_MAX] = (struct order){block_id, target};
    if (beside && is_good_move(run, state, block, target))
        return;
    for (uint32_t i = 0; beside && i < run->cluster->options.data; i++)
        there |= is_certain(run, state, i) ? zone_bit(run, i) : 0;
    if ((there & ~used) != 0)
        sim_run_violation(
            run, "zones", sim_cluster_meta_host(run->cluster),
            "block %u is copied into the zone of another copy, though another zone has a server that is fit",
            id->index);
}

static void on_copy_done(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_copy_done *done = seen->body;
    struct state *state = arg;

    (void)when;
    if (done != NULL && done->status != DFS_OK)
        state->copy_failed_at = sim_world_now(run->world);
}

static void on_heartbeat(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_heartbeat *beat = seen->body;
    const uint32_t index =
        beat == NULL || seen->message->injected ? UINT32_MAX : sim_checker_data_index(run, &beat->node);
    struct state *state = arg;

    (void)when;
    if (index != UINT32_MAX)
        state->rooms[index] =
            (struct room){.now = beat->fenced ? 0 : beat->free_bytes, .before = state->rooms[index].now};
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    const uint32_t index = sim_checker_data_index(run, &trace->node);
    struct state *state = arg;

    (void)host;
    if (trace->kind == DFS_TRACE_REPAIR_DONE) {
        if (trace->status != DFS_OK)
            state->copy_failed_at = sim_world_now(run->world);
    } else if (index != UINT32_MAX) {
        state->suspected_at[index] = sim_world_now(run->world);
    }
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_PUT_PLAN, .when = SIM_SENT, .seen = on_plan},
    {.number = DFS_MSG_PUT_PLACED, .when = SIM_SENT, .seen = on_placed},
    {.number = DFS_MSG_COPY, .when = SIM_SENT, .seen = on_copy},
    {.number = DFS_MSG_COPY_DONE, .when = SIM_DELIVERED, .seen = on_copy_done},
    {.number = DFS_MSG_HEARTBEAT, .when = SIM_DELIVERED, .seen = on_heartbeat},
};

const struct sim_checker sim_checker_zones = {
    .name = "zones",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init,
              .close = close_state,
              .traces = 1u << DFS_TRACE_SUSPECTED | 1u << DFS_TRACE_REPAIR_DONE,
              .trace = on_trace,
              .messages = messages,
              .messages_count = sizeof messages / sizeof messages[0]}};
