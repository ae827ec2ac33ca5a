#include "core/data/member/lease.h"

#include "core/base/assert.h"

/* The interval until metadata gives one in JOINED. */
#define INTERVAL_FIRST_NS DFS_SECONDS

static const char *const lease_names[] = {
#define X(name) #name,
    DATA_LEASE_STATES(X)
#undef X
};

#define TO(state) (1u << DATA_LEASE_##state)
static const uint32_t lease_edges[DATA_LEASE_COUNT] = {
    [DATA_LEASE_NONE] = TO(HELD),
    [DATA_LEASE_HELD] = TO(FENCED),
    [DATA_LEASE_FENCED] = TO(HELD),
};
static const struct dfs_path paths[] = {
    /* An answer that took longer than the lease it gives leaves all as it is. */
    {DATA_LEASE_NONE, "joined heartbeat_ack", TO(HELD) | TO(NONE)},
    {DATA_LEASE_HELD, "joined heartbeat_ack", TO(HELD)},
    {DATA_LEASE_HELD, "timeout", TO(FENCED)},
    {DATA_LEASE_FENCED, "joined heartbeat_ack", TO(HELD) | TO(FENCED)},
    {DATA_LEASE_NONE, "block_write block_read block_copy copy", TO(NONE)},
    {DATA_LEASE_HELD, "block_write block_read block_copy copy", TO(HELD)},
    {DATA_LEASE_FENCED, "block_write block_read block_copy copy", TO(FENCED)},
};
#undef TO

const struct dfs_gate data_lease_gate = {"lease",
                                         lease_names,
                                         lease_edges,
                                         DATA_LEASE_COUNT,
                                         "a data server's permission to accept writes, which heartbeats renew",
                                         DFS_GATE_PATHS(paths)};

/* Lease -------------------------------------------------------------------------------------------------- */

void data_lease_extend(struct data_lease *lease, dfs_time_ns sent, const char *why)
{
    DFS_ASSERT(sent <= lease->server->now);
    lease->end = dfs_time_add(sent, 2 * lease->interval_ns);
    if (lease->end <= lease->server->now) {
        DFS_GATE_STAY(&lease->server->env, &data_lease_gate, lease->state, why);
        return; /* it came too late to mean anything */
    }
    if (lease->state != DATA_LEASE_HELD)
        DFS_GATE(&lease->server->env, &data_lease_gate, lease->state, DATA_LEASE_HELD, why);
    else
        DFS_GATE_STAY(&lease->server->env, &data_lease_gate, DATA_LEASE_HELD, why);
    data_timer_set(lease->server, &lease->timer, lease->end);
}

void data_lease_test(struct data_lease *lease)
{
    if (lease->state != DATA_LEASE_HELD || lease->server->now < lease->end)
        return;
    DFS_GATE(&lease->server->env, &data_lease_gate, lease->state, DATA_LEASE_FENCED, "timeout");
    lease->server->counters.fenced++;

    const struct dfs_trace trace = {
        .kind = DFS_TRACE_FENCED, .node = lease->server->config.node, .a = lease->server->incarnation};
    dfs_trace_put(&lease->server->env, &trace);
    data_timer_set(lease->server, &lease->timer, dfs_time_add(lease->server->now, lease->interval_ns));
}

/* Metadata does not know this incarnation any more, or datagrams do not arrive. */
static void on_timer(struct data_timer *timer)
{
    struct data_lease *lease = dfs_container_of(timer, struct data_lease, timer);

    if (lease->state != DATA_LEASE_HELD)
        lease->fenced_long(lease);
}

void data_lease_joined(struct data_lease *lease, dfs_time_ns sent)
{
    data_lease_extend(lease, sent, "joined");
    /* The reply came too late to grant a lease, so none will expire if the metadata server vanishes now. */
    if (lease->state != DATA_LEASE_HELD)
        data_timer_set(lease->server, &lease->timer, dfs_time_add(lease->server->now, 3 * lease->interval_ns));
}

void data_lease_resumed(struct data_lease *lease)
{
    if (lease->state == DATA_LEASE_FENCED)
        data_timer_set(lease->server, &lease->timer, dfs_time_add(lease->server->now, lease->interval_ns));
}

void data_lease_init(struct data_lease *lease, struct data_server *server,
                     void (*fenced_long)(struct data_lease *lease))
{
    *lease = (struct data_lease){.server = server, .interval_ns = INTERVAL_FIRST_NS, .fenced_long = fenced_long};
    data_timer_init(&lease->timer, on_timer);
}
