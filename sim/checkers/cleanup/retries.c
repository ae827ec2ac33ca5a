/*
 * retries: nothing times out, is retried, reconnects or logs a warning without a cause.
 *
 * Recovery hides bugs, because the operation succeeds in the end. Causes are faults, packet loss, slow messages or
 * disks, and exhausted limits. After the first one, nothing is checked. A message is known to
 * be slow only when it arrives, so the verdict waits for the end of the run.
 */
#include "core/auth/auth_internal.h"
#include "core/base/mem.h"
#include "core/data/data_internal.h"
#include "core/meta/failover/history.h"
#include "core/meta/server/server.h"
#include "net_sim/explore.h"
#include "sim/checkers/checkers.h"
#include "sim/nemesis/nemesis.h"
#include "sim/world/exemptions.h"
#include "sim/history/history.h"

#include <stdio.h>
#include <string.h>

/* A message or disk operation is slow if so many in a row would exceed the shortest timeout. */
#define STEPS_PER_TIMEOUT 10
/* Submit times are kept for so many operations of each disk. A longer queue is overload. */
#define DISK_QUEUE_MAX 64
/* Such a log is emptied after every few blocks, which takes several syncs, so writes can queue up on a fast disk. */
#define TINY_LOG_BYTES 32768

/* NULL matches everything. */
static const struct transition {
    const char *machine, *from, *why, *to;
} recoveries[] = {
    {"login", NULL, NULL, "WAITING"},
    {"session", NULL, "closed", "WAITING"},
    {"session", NULL, "timeout", "WAITING"},
    {"session", NULL, "bad", NULL},
    {"data_link", "CONNECTING", "timeout", NULL},
    {"data_link", NULL, "closed", NULL},
    {"put", "WRITING", NULL, "OPENING"},
    {"put", "COMMITTING", NULL, "WRITING"},
    {"put", NULL, "TIMEOUT", NULL},
    {"put_block", NULL, NULL, "PAUSING"},
    {"put_block", NULL, "timeout", NULL},
    {"put_block", NULL, "closed", NULL},
    {"put_block", "AWAITING", NULL, "PLACING"},
    {"put_block", "AWAITING", NULL, "SENDING"},
    {"get", NULL, "TIMEOUT", NULL},
    {"get_block", "READING", NULL, "PLANNING"},
    {"stage", "MAKING", NULL, "MEMORY"},
    {"node", "REPORTING", NULL, "WAITING"},
    {"node", "SERVING", NULL, "WAITING"},
    {"lease", NULL, NULL, "FENCED"},
    {"write", "RECEIVING", "block_data", "ENDED"},
    {"write", NULL, "disk", "ENDED"},
    {"write", NULL, "timeout", NULL},
    {"pass", NULL, "timeout", NULL},
    {"pass", NULL, "disk", "ENDED"},
    {"member", NULL, NULL, "SUSPECT"},
    {"member", NULL, NULL, "EVICTED"},
    {"meta_peer", NULL, "frame_bad", NULL},
    {"meta_peer", NULL, "timeout", NULL},
    {"checkpoint", NULL, NULL, "GIVING_UP"},
    {"checkpoint", "ROTATING", NULL, "IDLE"},
    {"lead", "LEADING", NULL, NULL},
};

static const struct transition causes[] = {
    {NULL, NULL, "full", NULL},               /* too many connections */
    {"node", NULL, "events", NULL},           /* too many unacknowledged block changes */
    {"data_link", NULL, "command", "CLOSED"}, /* the workload has replaced the token */
    {"pass", NULL, "aborted", NULL},          /* the later servers of a cancelled write learn of it only by a timeout */
};

struct disk_queue {
    dfs_time_ns submitted_at[DISK_QUEUE_MAX]; /* by operation number */
    uint64_t newest;
};

struct state {
    struct sim_run *run;
    dfs_duration_ns slow_ns;
    struct disk_queue *disks;    /* by host */
    dfs_time_ns cause_at;        /* the earliest; DFS_NEVER: none */
    dfs_time_ns recovery_at;     /* the first; DFS_NEVER: none */
    bool has_deleted;            /* a reader may then find that the blocks of its plan are gone */
    dfs_time_ns fault_at;        /* the first; DFS_NEVER: none */
    struct sim_host_set refused; /* metadata servers that etcd has not allowed to compact */
    struct sim_host_set warned;  /* those that have logged it */
    const struct sim_host *host;
    char recovery[256];
};

static void cause(struct state *state, dfs_time_ns at)
{
    state->cause_at = dfs_time_min(state->cause_at, at);
}

static void cause_now(struct state *state)
{
    cause(state, sim_world_now(state->run->world));
}

static void check_speed(struct state *state, dfs_time_ns began)
{
    if (sim_world_now(state->run->world) - began > state->slow_ns)
        cause(state, began);
}

static void on_arrival(void *arg, const struct sim_message *message)
{
    check_speed(arg, message->sent_at);
}

static void on_datagram_lost(void *arg, const struct sim_message *message)
{
    cause(arg, message->sent_at);
}

static void on_link_hit(void *arg, const struct sim_link_event *event)
{
    if (event->by > ((struct state *)arg)->slow_ns)
        cause_now(arg);
}

static void on_disk(struct sim_run *run, void *arg, const struct sim_disk_event *event)
{
    const uint32_t number = sim_run_host_number(run, event->host);
    struct state *state = arg;

    if (number == UINT32_MAX)
        return;
    struct disk_queue *queue = &state->disks[number];

    if (event->done == NULL) {
        queue->submitted_at[event->number % DISK_QUEUE_MAX] = sim_world_now(run->world);
        queue->newest = event->number;
    } else if (queue->newest - event->number >= DISK_QUEUE_MAX) {
        cause(state, 0);
    } else if (event->done->status == DFS_NO_SPACE) {
        cause_now(state);
    } else {
        check_speed(state, queue->submitted_at[event->number % DISK_QUEUE_MAX]);
    }
}

static void on_host(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    (void)run, (void)host;
    if (change != SIM_HOST_STARTED)
        cause_now(arg);
}

static void on_fault(void *arg, const struct sim_begun_fault *begun)
{
    struct state *state = arg;

    state->fault_at = dfs_time_min(state->fault_at, sim_run_world_time(state->run, begun->at));
}

static void note_limit(struct state *state, enum dfs_status status)
{
    if (status == DFS_UNAVAILABLE || status == DFS_NO_SPACE || status == DFS_NOT_ENOUGH_NODES ||
        status == DFS_GRANT_EXPIRED || status == DFS_TOKEN_EXPIRED ||
        (status == DFS_BLOCK_MISSING && state->has_deleted))
        cause_now(state);
}

static bool is_watching(const struct state *state)
{
    return state->cause_at == DFS_NEVER && state->recovery_at == DFS_NEVER && state->run->zero != DFS_NEVER;
}

static void on_reply(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const union dfs_any_message *body = is_watching(arg) ? sim_seen_body(run, seen) : NULL;

    (void)when;
    if (body != NULL)
        note_limit(arg, seen->number == DFS_MSG_STATUS      ? body->status.status
                        : seen->number == DFS_MSG_BLOCK_END ? body->block_end.status
                                                            : body->block_written.status);
}

/* A mount may have stored a block in advance for a file that is now a version, or was deleted as one. */
static void on_open(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct sim_tree *tree = sim_history_tree(run->history);
    const union dfs_any_message *body = tree->has_buckets && is_watching(arg) ? sim_seen_body(run, seen) : NULL;

    (void)when;
    if (body == NULL || body->put_open.placed == 0 || body->put_open.at == 0)
        return;
    const struct sim_tree_node *node = sim_tree_entry(tree, body->put_open.at);

    if (node == NULL || sim_tree_is_version(tree, node->inode))
        cause_now(arg);
}

static void on_deletion(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    (void)run, (void)seen, (void)when;
    ((struct state *)arg)->has_deleted = true;
}

static bool matches(const char *pattern, const char *text)
{
    return pattern == NULL || (pattern[0] == text[0] && strcmp(pattern, text) == 0);
}

static bool is_any_of(const struct dfs_trace *trace, const struct transition *rows, size_t count)
{
    for (const struct transition *row = rows; trace->kind == DFS_TRACE_STATE && row < rows + count; row++) {
        if (matches(row->machine, trace->text) && matches(row->from, trace->text2) && matches(row->why, trace->text4) &&
            matches(row->to, trace->text3))
            return true;
    }
    return false;
}

static bool waits_for_tiny_log(const struct dfs_data *data)
{
    return data->server.config.bounds.log_bytes <= TINY_LOG_BYTES && !dfs_list_empty(&data->store.log.waiting);
}

/* The limits that no status or transition reveals. */
static bool has_hit_limit(const struct sim_run *run)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    const struct dfs_auth *auth = sim_host_machine(run->cluster->auth.host);
    bool has_hit = (meta != NULL && meta->counters.removals_forgotten + meta->counters.conns_refused > 0) ||
                   (auth != NULL && auth->counters.conns_refused > 0);

    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        const struct dfs_data *data = sim_host_machine(run->cluster->data[i].host);

        has_hit |= data != NULL && (data->server.counters.peers_refused > 0 || waits_for_tiny_log(data));
    }
    return has_hit;
}

static void on_log(struct sim_run *run, void *arg, const struct sim_log_event *event)
{
    if (event->op->verb == DFS_LOG_COMPACT && event->status == DFS_DENIED)
        sim_host_set_add(&((struct state *)arg)->refused, sim_run_host_number(run, event->host));
}

static bool is_expected_note(struct state *state, struct sim_host *host, const struct dfs_trace *trace)
{
    const struct sim_run *run = state->run;
    const uint32_t number = sim_run_host_number(run, host);

    if (trace->status == DFS_OK || SIM_EXEMPT(run, RETRIES_CLIENT_LOG, sim_checker_role(run, host) == DFS_ROLE_CLIENT))
        return true;
    if (!SIM_EXEMPT(run, RETRIES_COMPACTION,
                    sim_host_set_has(&state->refused, number) && !sim_host_set_has(&state->warned, number) &&
                        strcmp(trace->text, META_WORDS_HISTORY_REFUSED) == 0))
        return false;
    sim_host_set_add(&state->warned, number);
    return true;
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    struct state *state = arg;

    if (!is_watching(state) || sim_checker_role(run, host) == DFS_ROLE_NONE)
        return;
    if (trace->kind == DFS_TRACE_NOTE && is_expected_note(state, host, trace))
        return;
    if (trace->kind == DFS_TRACE_TOKEN_REFUSED || is_any_of(trace, causes, sizeof causes / sizeof causes[0]))
        cause_now(state);
    if (trace->status == DFS_OK && trace->kind != DFS_TRACE_BRAKE_ON &&
        !is_any_of(trace, recoveries, sizeof recoveries / sizeof recoveries[0]))
        return;
    if (has_hit_limit(run) || (trace->status == DFS_BLOCK_MISSING && state->has_deleted) ||
        sim_world_is_explored(run->world))
        cause_now(state);
    state->recovery_at = sim_world_now(run->world);
    state->host = host;
    if (trace->kind == DFS_TRACE_STATE)
        (void)snprintf(state->recovery, sizeof state->recovery, "%s went from %s to %s (%s)", trace->text, trace->text2,
                       trace->text3, trace->text4);
    else
        (void)snprintf(state->recovery, sizeof state->recovery, "%s was logged (%s)", dfs_status_name(trace->status),
                       trace->text != NULL ? trace->text : dfs_trace_name(trace->kind));
}

static void init(struct sim_run *run, void *arg)
{
    const struct dfs_settings *settings = &run->cluster->options.settings;
    const int64_t timeouts[] = {settings->heartbeat_interval_ns, settings->hop_timeout_ns,
                                settings->hedge_after_ns,        settings->connect_timeout_ns,
                                settings->request_timeout_ns,    settings->upload_lease_ns};
    struct state *state = arg;

    *state = (struct state){.run = run, .slow_ns = DFS_SECONDS, .cause_at = DFS_NEVER, .recovery_at = DFS_NEVER};
    for (size_t i = 0; i < sizeof timeouts / sizeof timeouts[0]; i++)
        state->slow_ns = dfs_time_min(state->slow_ns, (dfs_duration_ns)timeouts[i]);
    state->slow_ns /= STEPS_PER_TIMEOUT;
    state->disks = dfs_alloc_zero_array(sim_hosts_count(sim_scenario_hosts(run->scenario)), sizeof *state->disks);
    sim_world_observe(run->world, &(struct sim_observer){.arg = state,
                                                         .frame_delivered = on_arrival,
                                                         .frame_lost = on_arrival,
                                                         .datagram_delivered = on_arrival,
                                                         .datagram_lost = on_datagram_lost,
                                                         .link_hit = on_link_hit});
}

static void close_state(struct sim_run *run, void *arg)
{
    (void)run;
    dfs_free(((struct state *)arg)->disks);
}

static void end(struct sim_run *run, void *arg, bool settled)
{
    struct state *state = arg;

    state->fault_at = DFS_NEVER;
    sim_nemesis_each(run->nemesis, on_fault, state);
    (void)SIM_EXEMPT(run, RETRIES_OVERLOAD, state->cause_at < state->fault_at);
    cause(state, state->fault_at);
    if (settled && state->recovery_at < state->cause_at)
        sim_run_violation(run, "retries", state->host, "at %.3f s, before any fault or overload, %s",
                          (double)(state->recovery_at - run->zero) / 1e9, state->recovery);
}

static const struct sim_message_hook messages[] = {
    {DFS_MSG_STATUS, SIM_SENT | SIM_BLIND, on_reply},          {DFS_MSG_PUT_OPEN, SIM_SENT | SIM_BLIND, on_open},
    {DFS_MSG_REMOVE_BLOCK, SIM_SENT | SIM_BLIND, on_deletion}, {DFS_MSG_BLOCK_END, SIM_SENT | SIM_BLIND, on_reply},
    {DFS_MSG_BLOCK_WRITTEN, SIM_SENT | SIM_BLIND, on_reply},
};

const struct sim_checker sim_checker_retries = {
    .name = "retries",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init,
              .close = close_state,
              .traces = 1u << DFS_TRACE_STATE | 1u << DFS_TRACE_NOTE | 1u << DFS_TRACE_BLOCK_BAD |
                        1u << DFS_TRACE_BRAKE_ON | 1u << DFS_TRACE_TOKEN_REFUSED,
              .trace = on_trace,
              .messages = messages,
              .messages_count = sizeof messages / sizeof messages[0],
              .disk_submitted = on_disk,
              .disk_done = on_disk,
              .host_changed = on_host,
              .log_happened = on_log,
              .end = end}};
