/*
 * eviction_time: let h be the time at which metadata accepted the node's newest heartbeat, or sent JOINED. Metadata
 * accepts a heartbeat if it has the present incarnation and a newer sequence, and answers with HEARTBEAT_ACK. It gives
 * no answer when nothing came through the node's control connection: such a heartbeat shows that the node runs, but
 * renews no lease. The node is evicted between h + 2 I and h + 3 I, without metadata's own stalls. Exempt: STORE_LOST,
 * the end of MAINTENANCE, and a metadata server that was started after h or runs slowly.
 *
 * no_false_eviction: in the two intervals before an eviction, no newer heartbeat of the present incarnation had reached
 * metadata. And no node is evicted while it runs if no fault has touched it or metadata for a while, on a network that
 * does not lose six datagrams in a row. Exempt: a data server that never received JOINED for this incarnation, because
 * it has no heartbeats to send.
 */
#include "core/base/mem.h"
#include "sim/checkers/checkers.h"
#include "sim/nemesis/nemesis.h"
#include "sim/world/exemptions.h"

/* A scenario may let clocks drift. A tenth of an interval covers that, and the latency of the step itself. */
#define TOLERANCE_PARTS 10

/* An eviction without a fault on either side in this many intervals is a violation. */
#define CALM_INTERVALS 5

/* The largest share of lost datagrams with which no sweep loses six in a row. At 7 of 100, it happens to 1e-7 of the
 * heartbeats. */
#define LOSS_PPB_MAX 70000000

struct beat {
    uint64_t incarnation;
    uint64_t sequence; /* newest heartbeat that metadata acknowledged */
    /* h, in the world's time; DFS_NEVER: metadata was started since, or has evicted the node */
    dfs_time_ns heard_at;
    dfs_duration_ns stalled; /* sum of metadata's pauses up to h */
    dfs_time_ns asked_at;    /* its newest JOIN reached metadata */
    dfs_duration_ns waited;  /* by that JOIN for the journal, before JOINED was sent; 0: h is that of a heartbeat */
    uint64_t arrived;        /* newest heartbeat that reached metadata */
    dfs_time_ns arrived_at;
    bool was_told; /* the node has received JOINED */
    bool exempt;
};

struct state {
    struct beat *beats;
    dfs_duration_ns stalled; /* sum of metadata's pauses so far */
    dfs_time_ns paused_at;   /* DFS_NEVER: metadata runs */
    dfs_time_ns started_at;
    bool slow;
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    state->beats = dfs_alloc_zero((run->cluster->options.data + 1) * sizeof *state->beats);
    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        state->beats[i].heard_at = DFS_NEVER;
    state->paused_at = DFS_NEVER;
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_free(state->beats);
}

static struct beat *beat_of(struct sim_run *run, struct state *state, const struct dfs_id *node)
{
    const uint32_t index = sim_checker_data_index(run, node);

    return index == UINT32_MAX ? NULL : &state->beats[index];
}

static void heard(struct sim_run *run, struct state *state, struct beat *beat)
{
    beat->heard_at = sim_world_now(run->world);
    beat->stalled = state->stalled;
    beat->waited = 0;
}

/* Returns how long metadata has heard nothing, without its own stalls. */
static dfs_duration_ns fair_wait(const struct sim_run *run, const struct state *state, const struct beat *beat)
{
    const dfs_duration_ns waited = sim_world_now(run->world) - beat->heard_at;
    const dfs_duration_ns stalled = state->stalled - beat->stalled;

    return waited > stalled ? waited - stalled : 0;
}

static void on_ack(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_heartbeat_ack *ack = seen->body;
    struct state *state = arg;

    (void)when;
    if (ack == NULL || seen->message->injected || seen->message->from != sim_cluster_meta_host(run->cluster))
        return;
    struct beat *beat = beat_of(run, state, &ack->node);

    if (beat == NULL || ack->incarnation != beat->incarnation || ack->sequence <= beat->sequence)
        return; /* it acknowledges the newest heartbeat again, or the checker `authority` judges it */
    beat->sequence = ack->sequence;
    heard(run, state, beat);
}

static void on_joined(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_joined *joined = seen->body;
    struct state *state = arg;
    struct sim_node *node = seen->message->to == NULL ? NULL : sim_cluster_node(run->cluster, seen->message->to);

    (void)when;
    if (joined == NULL || node == NULL || node->role != DFS_ROLE_DATA)
        return;
    struct beat *beat = beat_of(run, state, &node->id);

    if (beat == NULL || sim_checker_is_late_joined(run, seen, beat->incarnation))
        return;
    const struct beat before = *beat;

    *beat = (struct beat){.incarnation = joined->incarnation, .arrived_at = before.arrived_at};
    heard(run, state, beat);
    beat->waited = before.asked_at != 0 ? beat->heard_at - before.asked_at : 0;
}

static void on_join(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_join *join = seen->body;
    struct beat *beat = join == NULL ? NULL : beat_of(run, arg, &join->node);

    (void)when;
    if (beat == NULL)
        return;
    beat->asked_at = sim_world_now(run->world);
    beat->exempt = true; /* a new incarnation ends the old one at once, by STORE_LOST or SUPERSEDED */
}

static void on_leave(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct sim_node *node = sim_cluster_node(run->cluster, seen->message->from);
    struct beat *beat = node == NULL ? NULL : beat_of(run, arg, &node->id);

    (void)when;
    if (beat != NULL)
        beat->exempt = true;
}

static void on_joined_delivered(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_joined *joined = seen->body;
    const struct sim_node *node = seen->message->to == NULL ? NULL : sim_cluster_node(run->cluster, seen->message->to);
    struct beat *beat = node != NULL && node->role == DFS_ROLE_DATA ? beat_of(run, arg, &node->id) : NULL;

    (void)when;
    if (joined != NULL && beat != NULL && joined->incarnation == beat->incarnation)
        beat->was_told = true;
}

static void on_heartbeat(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_heartbeat *beat_message = seen->body;
    struct state *state = arg;

    (void)when;
    if (beat_message == NULL || seen->message->injected || seen->message->to != sim_cluster_meta_host(run->cluster))
        return;
    const uint32_t index = sim_checker_data_index(run, &beat_message->node);

    if (index == UINT32_MAX || seen->message->from != run->cluster->data[index].host)
        return;
    struct beat *beat = &state->beats[index];

    if (beat_message->incarnation == beat->incarnation && beat_message->sequence > beat->arrived) {
        beat->arrived = beat_message->sequence;
        beat->arrived_at = sim_world_now(run->world);
        if (beat->heard_at != DFS_NEVER)
            heard(run, state, beat);
    }
}

static void on_metadata(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    struct state *state = arg;
    const dfs_time_ns now = sim_world_now(run->world);

    (void)host;
    switch (change) {
    case SIM_HOST_STARTED:
        state->started_at = now;
        for (uint32_t i = 0; i < run->cluster->options.data; i++)
            state->beats[i].heard_at = DFS_NEVER;
        break;
    case SIM_HOST_PAUSED:
        if (state->paused_at == DFS_NEVER)
            state->paused_at = now;
        break;
    case SIM_HOST_RESUMED:
    case SIM_HOST_CRASHED:
    case SIM_HOST_STOPPED:
        if (state->paused_at != DFS_NEVER)
            state->stalled += now - state->paused_at;
        state->paused_at = DFS_NEVER;
        break;
    }
}

static void on_fault(struct sim_run *run, void *arg, size_t index, const struct sim_fault *fault, struct sim_host *host,
                     bool begins)
{
    struct state *state = arg;

    (void)index, (void)begins;
    if (sim_cluster_is_meta(run->cluster, host) && (fault->kind == SIM_FAULT_SLOW || fault->kind == SIM_FAULT_CLOCK))
        state->slow = true;
}

static bool is_untimed(const struct sim_run *run, const struct state *state, const struct beat *beat)
{
    return SIM_EXEMPT(run, EVICTION_ENDED_ITSELF, beat->exempt) || SIM_EXEMPT(run, EVICTION_SLOW_LEADER, state->slow);
}

static void on_evicted_time(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    struct state *state = arg;
    struct beat *beat = beat_of(run, state, &trace->node);
    const dfs_duration_ns interval = (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;

    if (beat == NULL || beat->heard_at == DFS_NEVER || is_untimed(run, state, beat))
        return;
    const dfs_duration_ns fair = fair_wait(run, state, beat);
    const char *name = sim_host_name(run->cluster->data[sim_checker_data_index(run, &trace->node)].host);

    if (fair + beat->waited + interval / TOLERANCE_PARTS < 2 * interval)
        sim_run_violation(run, "eviction_time", host,
                          "%s was evicted too early: %llu ms after its last accepted heartbeat (not counting pauses of "
                          "the metadata server), less than two heartbeat intervals of %llu ms",
                          name, (unsigned long long)(fair / DFS_MILLISECONDS),
                          (unsigned long long)(interval / DFS_MILLISECONDS));
    /* Metadata may notice its own stall only in part: it may miss up to its last deadline. So the limit has to allow
     * for the whole pause. */
    if (fair > 3 * interval + interval / TOLERANCE_PARTS)
        sim_run_violation(run, "eviction_time", host,
                          "%s was evicted too late: %llu ms after its last accepted heartbeat (not counting pauses of "
                          "the metadata server), more than three heartbeat intervals of %llu ms",
                          name, (unsigned long long)(fair / DFS_MILLISECONDS),
                          (unsigned long long)(interval / DFS_MILLISECONDS));
}

/* Reports an eviction when neither the node nor metadata had a fault for a while. */
static void check_calm(struct sim_run *run, struct sim_host *host, const struct state *state, uint32_t data)
{
    const dfs_duration_ns calm = CALM_INTERVALS * (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;

    if (run->zero == DFS_NEVER || sim_run_time(run) < calm || sim_world_now(run->world) - state->started_at < calm ||
        sim_nemesis_touches(run->nemesis, 2 + data, calm) || sim_nemesis_touches_metadata(run->nemesis, calm))
        return;
    if (SIM_EXEMPT(run, FALSE_EVICTION_LOSSY, run->scenario->network.loss_ppb > LOSS_PPB_MAX))
        return;
    sim_run_violation(run, "no_false_eviction", host, "%s was evicted although it is running and no fault affected it",
                      sim_host_name(run->cluster->data[data].host));
}

/* Heartbeats that reached metadata before its last start prove nothing, because it has forgotten them. */
static void on_evicted_false(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    struct state *state = arg;
    struct beat *beat = beat_of(run, state, &trace->node);

    if (beat == NULL || beat->heard_at == DFS_NEVER ||
        SIM_EXEMPT(run, FALSE_EVICTION_ENDED_ITSELF, beat->exempt || !beat->was_told))
        return;
    check_calm(run, host, state, sim_checker_data_index(run, &trace->node));
    if (beat->arrived > beat->sequence && beat->arrived_at > state->started_at &&
        fair_wait(run, state, beat) < 2 * (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns)
        sim_run_violation(run, "no_false_eviction", host,
                          "%s was evicted although its heartbeat number %llu had reached the metadata server; the "
                          "last heartbeat accepted was number %llu",
                          sim_host_name(run->cluster->data[sim_checker_data_index(run, &trace->node)].host),
                          (unsigned long long)beat->arrived, (unsigned long long)beat->sequence);
}

static void note_evicted(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace,
                         bool time)
{
    struct beat *beat;

    if (time)
        on_evicted_time(run, arg, host, trace);
    else
        on_evicted_false(run, arg, host, trace);
    beat = beat_of(run, arg, &trace->node);
    if (beat != NULL) {
        beat->heard_at = DFS_NEVER;
        beat->exempt = false;
    }
}

static void time_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    note_evicted(run, arg, host, trace, true);
}

static void false_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    note_evicted(run, arg, host, trace, false);
}

/* Reports servers that are still members though their heartbeats stopped long ago. */
static void end(struct sim_run *run, void *arg, bool settled)
{
    struct state *state = arg;
    const dfs_duration_ns interval = (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;
    const dfs_time_ns now = sim_world_now(run->world);

    if (!settled || state->paused_at != DFS_NEVER || sim_cluster_meta(run->cluster) == NULL)
        return;
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        const struct beat *beat = &state->beats[i];

        if (beat->heard_at == DFS_NEVER)
            continue;
        const dfs_duration_ns fair = now - beat->heard_at - (state->stalled - beat->stalled);

        if (fair > 3 * interval + interval / TOLERANCE_PARTS && !is_untimed(run, state, beat))
            sim_run_violation(run, "eviction_time", sim_cluster_meta_host(run->cluster),
                              "%s has still not been evicted %llu ms after its last accepted heartbeat",
                              sim_host_name(run->cluster->data[i].host), (unsigned long long)(fair / DFS_MILLISECONDS));
    }
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_HEARTBEAT_ACK, .when = SIM_SENT, .seen = on_ack},
    {.number = DFS_MSG_JOINED, .when = SIM_SENT, .seen = on_joined},
    {.number = DFS_MSG_JOINED, .when = SIM_DELIVERED, .seen = on_joined_delivered},
    {.number = DFS_MSG_JOIN, .when = SIM_DELIVERED, .seen = on_join},
    {.number = DFS_MSG_LEAVE, .when = SIM_DELIVERED, .seen = on_leave},
    {.number = DFS_MSG_HEARTBEAT, .when = SIM_DELIVERED, .seen = on_heartbeat},
};

const struct sim_checker sim_checker_eviction_time = {.name = "eviction_time",
                                                      .state_bytes = sizeof(struct state),
                                                      .hooks = {.init = init,
                                                                .close = close_state,
                                                                .traces = 1u << DFS_TRACE_EVICTED,
                                                                .trace = time_trace,
                                                                .messages = messages,
                                                                .messages_count = sizeof messages / sizeof messages[0],
                                                                .metadata_changed = on_metadata,
                                                                .fault = on_fault,
                                                                .end = end}};

const struct sim_checker sim_checker_no_false_eviction = {
    .name = "no_false_eviction",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init,
              .close = close_state,
              .traces = 1u << DFS_TRACE_EVICTED,
              .trace = false_trace,
              .messages = messages,
              .messages_count = sizeof messages / sizeof messages[0],
              .metadata_changed = on_metadata}};
