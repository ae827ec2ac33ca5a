/* metrics: at the end, each server's counters match the traces and messages that were seen since it started. */
#include "core/base/mem.h"
#include "sim/checkers/checkers.h"
#include "sim/world/figures.h"

#include <string.h>

/* Traces are counted exactly. Messages are a lower bound, because a reply is dropped if its connection has closed. */
static const struct counter {
    enum dfs_role role;
    const char *name;
    enum dfs_trace_kind trace;
    uint32_t message; /* 0: it counts the trace */
} counters[] = {
    {DFS_ROLE_META, "dfs_meta_evictions_total", .trace = DFS_TRACE_EVICTED},
    {DFS_ROLE_META, "dfs_meta_brakes_total", .trace = DFS_TRACE_BRAKE_ON},
    {DFS_ROLE_META, "dfs_meta_trimmed_total", .trace = DFS_TRACE_TRIMMED},
    {DFS_ROLE_META, "dfs_meta_joins_total", .message = DFS_MSG_JOINED},
    {DFS_ROLE_DATA, "dfs_data_fenced", .trace = DFS_TRACE_FENCED},
    {DFS_ROLE_DATA, "dfs_data_scrub_passes", .trace = DFS_TRACE_SCRUB_DONE},
    {DFS_ROLE_DATA, "dfs_data_joins", .message = DFS_MSG_JOIN},
    {DFS_ROLE_DATA, "dfs_data_joined", .message = DFS_MSG_INVENTORY_END},
    {DFS_ROLE_DATA, "dfs_data_heartbeats", .message = DFS_MSG_HEARTBEAT},
    {DFS_ROLE_AUTH, "refreshes_refused", .trace = DFS_TRACE_TOKEN_REFUSED},
    {DFS_ROLE_AUTH, "keys_served", .message = DFS_MSG_KEYS},
    {DFS_ROLE_AUTH, "conns_accepted", .message = DFS_MSG_TOKEN},
};

#define COUNTERS (sizeof counters / sizeof counters[0])

struct state {
    uint64_t (*seen)[COUNTERS]; /* by host */
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    state->seen = dfs_alloc_zero_array(sim_hosts_count(sim_scenario_hosts(run->scenario)), sizeof *state->seen);
}

static void close_state(struct sim_run *run, void *arg)
{
    (void)run;
    dfs_free(((struct state *)arg)->seen);
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    const uint32_t number = sim_run_host_number(run, host);
    struct state *state = arg;

    for (size_t i = 0; i < COUNTERS && number != UINT32_MAX; i++)
        state->seen[number][i] += counters[i].trace == trace->kind;
}

static void on_message(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const uint32_t number = seen->message->injected ? UINT32_MAX : sim_run_host_number(run, seen->message->from);
    struct state *state = arg;

    (void)when;
    for (size_t i = 0; i < COUNTERS && number != UINT32_MAX; i++)
        state->seen[number][i] += counters[i].message == seen->number;
}

static void on_host(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    struct state *state = arg;

    if (change == SIM_HOST_STARTED && sim_run_host_number(run, host) != UINT32_MAX)
        memset(state->seen[sim_host_index(host)], 0, sizeof *state->seen);
}

static void end(struct sim_run *run, void *arg, bool settled)
{
    const struct state *state = arg;

    (void)settled;
    for (uint32_t number = 0; number < sim_hosts_count(sim_scenario_hosts(run->scenario)); number++) {
        struct sim_host *host = sim_run_host(run, number);
        const enum dfs_role role = sim_checker_role(run, host);

        /* Listeners do not get the traces of other metadata servers. */
        if (!sim_host_is_up(host) ||
            (role == DFS_ROLE_META && sim_host_machine(host) != sim_cluster_meta(run->cluster)))
            continue;
        for (size_t i = 0; i < COUNTERS; i++) {
            const uint64_t seen = state->seen[number][i];
            const uint64_t value = counters[i].role == role ? sim_metric(host, counters[i].name) : seen;

            if (counters[i].message == 0 ? value != seen : value < seen || value == UINT64_MAX)
                sim_run_violation(run, "metrics", host, "the metric %s is %llu, but %llu such events were observed",
                                  counters[i].name, (unsigned long long)value, (unsigned long long)seen);
        }
    }
}

static const struct sim_message_hook messages[] = {
    {DFS_MSG_JOIN, SIM_SENT | SIM_BLIND, on_message},          {DFS_MSG_JOINED, SIM_SENT | SIM_BLIND, on_message},
    {DFS_MSG_INVENTORY_END, SIM_SENT | SIM_BLIND, on_message}, {DFS_MSG_HEARTBEAT, SIM_SENT | SIM_BLIND, on_message},
    {DFS_MSG_KEYS, SIM_SENT | SIM_BLIND, on_message},          {DFS_MSG_TOKEN, SIM_SENT | SIM_BLIND, on_message},
};

const struct sim_checker sim_checker_metrics = {
    .name = "metrics",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init,
              .close = close_state,
              .traces = 1u << DFS_TRACE_EVICTED | 1u << DFS_TRACE_BRAKE_ON | 1u << DFS_TRACE_TRIMMED |
                        1u << DFS_TRACE_FENCED | 1u << DFS_TRACE_SCRUB_DONE | 1u << DFS_TRACE_TOKEN_REFUSED,
              .trace = on_trace,
              .messages = messages,
              .messages_count = sizeof messages / sizeof messages[0],
              .host_changed = on_host,
              .end = end}};
