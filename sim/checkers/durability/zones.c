/*
 * zones: a write grant, and a copy by repair, uses as many zones as it can. The removal of a surplus replica, which
 * ends every move, keeps as many as it can. At rest, no block is left in fewer zones than it could be in. All of this
 * also holds for hosts, where data servers share them.
 *
 * The checker counts a domain only if it has a server that metadata could certainly have chosen: ACTIVE for a while,
 * not suspected, without a fault of its own or of metadata, and with half of its disk free. Suspected servers get no
 * blocks, but no server may stay a suspect for ever.
 */
#include "core/base/arena.h"
#include "core/base/map.h"
#include "core/base/mem.h"
#include "core/wire/grant.h"
#include "sim/checkers/checkers.h"
#include "sim/replicas/copies.h"
#include "sim/replicas/forged.h"
#include "sim/nemesis/nemesis.h"
#include "sim/world/exemptions.h"

#include <stdio.h>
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

#define DOMAINS_MAX 64 /* a set of zones, or of hosts, has this many bits */

/* Misplaced blocks count as abandoned when no copy was ordered for this time. To that come the intervals for which safe
 * mode lasts, those for which metadata pauses between two passes, and the time of one block at rebalance_bandwidth. */
#define ABANDONED_NS (30 * DFS_SECONDS)
#define ABANDONED_INTERVALS 20

/* Pause between two scans of the disks while the run waits for blocks to be moved. */
#define SCAN_AGAIN_NS (1 * DFS_SECONDS)

/* A simulated host lies within one zone, so the best placement is the best on both levels. */
enum level { ZONES, HOSTS, LEVELS };
static const char *const level_names[LEVELS] = {"zone", "host"};

/* Copies of the same block that may be running. Their targets' domains are taken. */
#define ORDERS_MAX 256

struct order {
    struct dfs_block_id block;
    uint32_t target;
};

/* What a scan at rest has found. */
struct misplaced {
    uint64_t fit[LEVELS];        /* domains that have a certain server */
    struct sim_host_set certain; /* by index of the data server */
    uint64_t count;
    uint32_t longest_bytes;
    const char *path; /* of the first one, and the level on which it is misplaced */
    enum level level;
    struct sim_run *run;
    const struct state *state;
};

struct state {
    bool judges[LEVELS];
    struct dfs_map granted; /* blocks, in `arena`. Only first grants are judged; later ones repeat the choice. */
    struct dfs_arena arena;
    struct order orders[ORDERS_MAX];
    size_t orders_next;
    dfs_time_ns *suspected_at;
    struct room {
        uint64_t now; /* free bytes, from the newest heartbeat that arrived */
        uint64_t before;
        dfs_time_ns unfit_until; /* a grant that waits for the journal may have been chosen while it was avoided */
    } * rooms;
    dfs_time_ns copy_failed_at;
    dfs_time_ns moved_at; /* when a copy was last ordered, or the fit domains changed */
    dfs_time_ns scan_at;  /* the run waits for misplaced blocks, and looks again then */
    struct misplaced misplaced;
    bool is_abandoned;
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    state->suspected_at = dfs_alloc_zero_array(run->cluster->options.data + 1, sizeof *state->suspected_at);
    state->rooms = dfs_alloc_zero_array(run->cluster->options.data + 1, sizeof *state->rooms);
    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        state->suspected_at[i] = DFS_NEVER;
    state->copy_failed_at = DFS_NEVER;
    dfs_map_init(&state->granted, 0, sizeof(struct dfs_block_id), 0);
    dfs_arena_init(&state->arena, SIZE_MAX);
    state->judges[ZONES] = run->cluster->options.zones > 1 &&
                           !SIM_EXEMPT(run, ZONES_MANY_DOMAINS, run->cluster->options.zones > DOMAINS_MAX);
    state->judges[HOSTS] = run->scenario->cluster.servers_per_host > 1 &&
                           !SIM_EXEMPT(run, ZONES_MANY_DOMAINS, run->cluster->options.data > DOMAINS_MAX);
    for (size_t i = 0; i < run->scenario->faults_count; i++) {
        if (state->judges[HOSTS] &&
            SIM_EXEMPT(run, ZONES_SERVER_MOVED, run->scenario->faults[i].kind == SIM_FAULT_IMPERSONATE))
            state->judges[HOSTS] = false;
    }
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_free(state->suspected_at);
    dfs_free(state->rooms);
    dfs_map_close(&state->granted);
    dfs_arena_close(&state->arena);
}

static uint64_t domain_bit(const struct sim_run *run, enum level level, uint32_t data)
{
    const struct sim_cluster_host *has = &run->cluster->data[data].has;

    return UINT64_C(1) << (level == ZONES ? has->zone : has->first - 2);
}

static uint32_t count_of(uint64_t domains)
{
    return (uint32_t)__builtin_popcountll(domains);
}

/* As metadata sees the server; ACTIVE when it does not know it. */
static struct dfs_meta_node_view view_of(const struct sim_run *run, uint32_t data)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct dfs_meta_node_view view;

    for (size_t i = 0; meta != NULL && dfs_meta_node_at(meta, i, &view); i++) {
        if (sim_checker_data_index(run, &view.node) == data)
            return view;
    }
    return (struct dfs_meta_node_view){.state = DFS_NODE_ACTIVE};
}

static enum dfs_node_state state_of(const struct sim_run *run, uint32_t data)
{
    return view_of(run, data).state;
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

    /* An inventory takes as long as the server has blocks. The checker `progress` makes sure that it ends. */
    return past < CALM_INTERVALS * interval || state_of(run, data) == DFS_NODE_JOINING ||
           (past < SUSPECT_INTERVALS_MAX * interval && is_no_target(run, data));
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
    /* A server that was shut down is still a member, and may fail to start again. */
    if (state_of(run, data) == DFS_NODE_MAINTENANCE)
        return false;
    /* A drain outlasts its fault if the operator's request to end it is delayed. */
    if (state_of(run, data) == DFS_NODE_DRAINING)
        return false;
    /* Suspicion outlasts its cause for a while. The checker `health` makes sure that it ends. */
    if (view_of(run, data).is_unfit || now < state->rooms[data].unfit_until)
        return false;
    /* The newest heartbeat may have come between the choice and its answer, which waits for the log. */
    return state->rooms[data].now >= enough && state->rooms[data].before >= enough && !is_excused(run, state, data);
}

/* The domains that have a certain server. */
static uint64_t fit_domains(struct sim_run *run, const struct state *state, enum level level)
{
    uint64_t domains = 0;

    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        domains |= is_certain(run, state, i) ? domain_bit(run, level, i) : 0;
    return domains;
}

static bool is_judged(const struct sim_run *run, const struct state *state)
{
    return run->zero != DFS_NEVER && (state->judges[ZONES] || state->judges[HOSTS]);
}

/* Tells whether a grant for this block was sent before, and remembers it. */
static bool is_sent_again(struct state *state, const struct dfs_block_id *block)
{
    if (dfs_map_find(&state->granted, block) != NULL)
        return true;
    struct dfs_block_id *kept = dfs_arena_take(&state->arena, 1, sizeof *kept);

    *kept = *block;
    dfs_map_insert(&state->granted, kept);
    return false;
}

/* A later generation avoids servers that failed, and a grant with fewer copies than wanted had no choice. */
static bool is_first_choice(const struct sim_run *run, const struct dfs_block_id *block, uint32_t copies)
{
    return block->generation == 1 && copies >= sim_copies_wanted(run, block);
}

static void check_grant_on(struct sim_run *run, const struct state *state, enum level level,
                           const struct dfs_w_grant *grant)
{
    uint64_t used = 0;

    for (uint32_t i = 0; i < grant->replicas_count; i++) {
        const uint32_t node = sim_checker_data_index(run, &grant->replicas[i].node);

        used |= node != UINT32_MAX ? domain_bit(run, level, node) : 0;
    }
    if (count_of(used) >= grant->replicas_count || (level == ZONES && count_of(used) >= run->cluster->options.zones))
        return;
    if ((fit_domains(run, state, level) & ~used) != 0)
        sim_run_violation(
            run, "zones", sim_cluster_meta_host(run->cluster),
            "block %u was placed in only %u %ss for %u replicas, although another %s has an eligible server",
            grant->block.index, count_of(used), level_names[level], grant->replicas_count, level_names[level]);
}

static void check_grant(struct sim_run *run, struct state *state, const struct dfs_w_grant *grant)
{
    const struct dfs_block_id block = {grant->block.file, grant->block.index, grant->block.generation};

    if (is_sent_again(state, &block) || !is_first_choice(run, &block, grant->replicas_count))
        return;
    for (enum level level = 0; level < LEVELS; level++) {
        if (state->judges[level])
            check_grant_on(run, state, level, grant);
    }
}

static void on_plan(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_put_plan *plan = seen->body;

    (void)when;
    for (uint32_t i = 0; plan != NULL && is_judged(run, arg) && i < plan->grants_count; i++)
        check_grant(run, arg, &plan->grants[i]);
}

static void on_placed(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_put_placed *placed = seen->body;

    (void)when;
    for (uint32_t i = 0; placed != NULL && is_judged(run, arg) && i < placed->grants_count; i++)
        check_grant(run, arg, &placed->grants[i]);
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

/* Whether the block has all its replicas without `target`, or they are on their way. Then a copy to it is a move, and is
 * judged when the replica that it replaces is removed. */
static bool is_move(struct sim_run *run, const struct sim_block *block, const struct sim_host_set *servers,
                    uint32_t target)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        count += i != target && sim_host_set_has(servers, i) && state_of(run, i) != DFS_NODE_EVICTED;
    return count >= sim_copies_wanted(run, &block->id);
}

static void check_copy_on(struct sim_run *run, const struct state *state, enum level level,
                          const struct sim_block *block, uint32_t target)
{
    bool beside = false; /* a replica on a server without any doubt is in the target's domain */

    for (uint32_t i = 0; i < block->holders_count; i++) {
        const uint32_t holder = block->holders[i].data;

        beside = beside || (holder != target && domain_bit(run, level, holder) == domain_bit(run, level, target) &&
                            is_certain(run, state, holder) && sim_copies_has(run, holder, block) &&
                            (block->corrupt >> i & 1) == 0);
    }
    if (!beside)
        return;
    const struct sim_host_set servers = servers_of(state, block);
    uint64_t used = 0; /* metadata may still count on a replica in these; another one there is not wanted either */

    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        used |= sim_host_set_has(&servers, i) ? domain_bit(run, level, i) : 0;
    if (!is_move(run, block, &servers, target) && (fit_domains(run, state, level) & ~used) != 0)
        sim_run_violation(run, "zones", sim_cluster_meta_host(run->cluster),
                          "block %u is being copied to a %s that already holds a replica, "
                          "although another %s has an eligible server",
                          block->id.index, level_names[level], level_names[level]);
}

/* When the leader decides. The order may then wait for the journal, while other copies end. */
static void check_copy(struct sim_run *run, struct state *state, const struct dfs_block_id *id, uint32_t target)
{
    state->moved_at = sim_world_now(run->world);
    if (!is_judged(run, state) || SIM_EXEMPT(run, ZONES_TARGET_AVOIDED,
                                             state->copy_failed_at != DFS_NEVER &&
                                                 sim_world_now(run->world) - state->copy_failed_at < AVOIDED_NS))
        return;
    const struct sim_block *block = sim_copies_block(run->copies, id);

    state->orders[state->orders_next++ % ORDERS_MAX] = (struct order){*id, target};
    for (enum level level = 0; block != NULL && level < LEVELS; level++) {
        if (state->judges[level])
            check_copy_on(run, state, level, block, target);
    }
}

/* The replicas that stay are among those on the other disks. If all of those are in fewer domains than a block has
 * replicas, two that stay share one, and one of these should have gone. A replica that a reader rejected goes first. */
static void check_trim_on(struct sim_run *run, enum level level, const struct sim_block *block, uint32_t victim)
{
    const uint32_t wanted = sim_copies_wanted(run, &block->id);
    uint64_t left = 0;
    uint32_t others = 0;

    for (uint32_t i = 0; i < block->holders_count; i++) {
        const uint32_t holder = block->holders[i].data;

        if (holder != victim && sim_copies_has(run, holder, block)) {
            left |= domain_bit(run, level, holder);
            others++;
        }
    }
    if (others < wanted || count_of(left) >= wanted || (left & domain_bit(run, level, victim)) != 0 ||
        sim_forged_state(run, block, victim) == SIM_FORGED_KNOWN)
        return;
    sim_run_violation(run, "zones", sim_cluster_meta_host(run->cluster),
                      "the wrong surplus replica of block %u is being deleted: it is the only replica in the %s of "
                      "d%u, while two other replicas share a %s",
                      block->id.index, level_names[level], victim + 1, level_names[level]);
}

static void check_trim(struct sim_run *run, const struct state *state, const struct dfs_block_id *id, uint32_t victim)
{
    const struct sim_block *block = is_judged(run, state) ? sim_copies_block(run->copies, id) : NULL;

    for (enum level level = 0; block != NULL && level < LEVELS; level++) {
        if (state->judges[level])
            check_trim_on(run, level, block, victim);
    }
}

static void scan_block(void *arg, const struct sim_version *version, const struct sim_block *block,
                       const struct sim_block_copies *copies)
{
    struct misplaced *found = arg;
    const uint32_t wanted = sim_copies_wanted(found->run, &block->id);

    if (copies->good != wanted || copies->anywhere != wanted || copies->maintained > 0 || block->found_bad)
        return;
    for (enum level level = 0; level < LEVELS; level++) {
        uint64_t used = 0;

        for (uint64_t places = copies->places; places != 0 && found->state->judges[level]; places &= places - 1) {
            const uint32_t holder = block->holders[__builtin_ctzll(places)].data;

            if (!sim_host_set_has(&found->certain, holder))
                return;
            used |= domain_bit(found->run, level, holder);
        }
        if (count_of(used) >= wanted || (found->fit[level] & ~used) == 0)
            continue;
        if (found->count++ == 0) {
            found->path = version->path;
            found->level = level;
        }
        if (block->length_bytes > found->longest_bytes)
            found->longest_bytes = block->length_bytes;
        return;
    }
}

static void scan(struct sim_run *run, struct state *state)
{
    struct misplaced found = {.run = run, .state = state};

    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        if (is_certain(run, state, i))
            sim_host_set_add(&found.certain, i);
    }
    for (enum level level = 0; level < LEVELS; level++)
        found.fit[level] = state->judges[level] ? fit_domains(run, state, level) : 0;
    (void)sim_copies_each(run, scan_block, &found);
    if (memcmp(&found.certain, &state->misplaced.certain, sizeof found.certain) != 0)
        state->moved_at = sim_world_now(run->world);
    state->misplaced = found;
}

static dfs_duration_ns patience(const struct sim_run *run, const struct state *state)
{
    const struct dfs_settings *settings = &run->cluster->options.settings;
    const struct dfs_meta_config *leader = dfs_meta_config_of(sim_cluster_meta(run->cluster));

    return ABANDONED_NS +
           (dfs_duration_ns)((ABANDONED_INTERVALS + settings->brake_release_intervals) *
                             settings->heartbeat_interval_ns) +
           state->misplaced.longest_bytes * DFS_SECONDS / leader->rebalance_bandwidth_bytes_per_s;
}

/* Moving is slow by design, so it need not end within `settle`. But it must not stop. */
static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    struct state *state = arg;
    const dfs_time_ns now = sim_world_now(run->world);
    const dfs_time_ns end =
        sim_run_world_time(run, (dfs_time_ns)(run->scenario->duration_ns + run->scenario->settle_ns));

    if (!is_judged(run, state) || sim_cluster_meta(run->cluster) == NULL ||
        SIM_EXEMPT(run, ZONES_STILL_MOVING, now + SCAN_AGAIN_NS >= end) ||
        SIM_EXEMPT(run, ZONES_OUTDATED, sim_nemesis_was_outdated(run->nemesis, 0)))
        return true;
    if (now >= state->scan_at) {
        scan(run, state);
        state->is_abandoned = state->misplaced.count > 0 && now - state->moved_at >= patience(run, state);
        if (state->misplaced.count == 0 || state->is_abandoned)
            return true;
        state->scan_at = now + SCAN_AGAIN_NS;
    }
    (void)snprintf(why, room, "%llu blocks have replicas that needlessly share a host or zone",
                   (unsigned long long)state->misplaced.count);
    return false;
}

static void end(struct sim_run *run, void *arg, bool settled)
{
    const struct state *state = arg;
    const struct misplaced *found = &state->misplaced;

    if (settled && state->is_abandoned)
        sim_run_violation(
            run, "zones", sim_cluster_meta_host(run->cluster),
            "at the end of the run, %llu blocks have misplaced replicas that are not being moved; for example, "
            "replicas of \"%s\" share a %s, although an eligible server exists elsewhere",
            (unsigned long long)found->count, found->path, level_names[found->level]);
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
    if (index == UINT32_MAX)
        return;
    struct room *room = &state->rooms[index];

    room->before = room->now;
    room->now = beat->fenced ? 0 : beat->free_bytes;
    if (is_judged(run, state) && view_of(run, index).is_unfit)
        room->unfit_until =
            sim_world_now(run->world) + 2 * (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    const uint32_t index = sim_checker_data_index(run, &trace->node);
    struct state *state = arg;

    (void)host;
    if (trace->kind == DFS_TRACE_REPAIR_DONE) {
        if (trace->status != DFS_OK)
            state->copy_failed_at = sim_world_now(run->world);
    } else if (index != UINT32_MAX && trace->kind == DFS_TRACE_REPAIR_STARTED) {
        check_copy(run, state, &trace->block, index);
    } else if (index != UINT32_MAX && trace->kind == DFS_TRACE_TRIMMED) {
        check_trim(run, state, &trace->block, index);
    } else if (index != UINT32_MAX) {
        state->suspected_at[index] = sim_world_now(run->world);
    }
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_PUT_PLAN, .when = SIM_SENT, .seen = on_plan},
    {.number = DFS_MSG_PUT_PLACED, .when = SIM_SENT, .seen = on_placed},
    {.number = DFS_MSG_COPY_DONE, .when = SIM_DELIVERED, .seen = on_copy_done},
    {.number = DFS_MSG_HEARTBEAT, .when = SIM_DELIVERED, .seen = on_heartbeat},
};

const struct sim_checker sim_checker_zones = {.name = "zones",
                                              .state_bytes = sizeof(struct state),
                                              .hooks = {.init = init,
                                                        .close = close_state,
                                                        .traces = 1u << DFS_TRACE_SUSPECTED |
                                                                  1u << DFS_TRACE_REPAIR_STARTED |
                                                                  1u << DFS_TRACE_REPAIR_DONE | 1u << DFS_TRACE_TRIMMED,
                                                        .trace = on_trace,
                                                        .at_rest = at_rest,
                                                        .end = end,
                                                        .messages = messages,
                                                        .messages_count = sizeof messages / sizeof messages[0]}};
