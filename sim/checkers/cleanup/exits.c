/*
 * exits: a server ends with an error only if an injected fault explains it. A supervisor restarts such a process, so
 * without this checker a bug that kills it would look like a short outage.
 *
 * An exit is explained by a disk operation that failed in this process, by a fault that may have changed the server's
 * files or identity, or by one that replaced the cluster's journal with an older or foreign one. The old
 * primary auth server must exit once the secondary has been promoted, and so must a revoked metadata server.
 */
#include "sim/checkers/checkers.h"
#include "sim/world/exemptions.h"

struct state {
    struct sim_host_set explained; /* the present process has had a disk error, or its exit was reported */
    struct sim_host_set altered;
    bool journal_replaced;
    bool is_promoted;
};

static bool alters_host(enum sim_fault_kind kind)
{
    return kind == SIM_FAULT_BIT_ROT || kind == SIM_FAULT_DISK_VANISH || kind == SIM_FAULT_DISK_STALE ||
           kind == SIM_FAULT_DISK_MISDIRECT || kind == SIM_FAULT_SYNC_ERROR || kind == SIM_FAULT_START_ON ||
           kind == SIM_FAULT_IMPERSONATE || kind == SIM_FAULT_WRONG_ADDRESS;
}

static void on_fault(struct sim_run *run, void *arg, size_t index, const struct sim_fault *fault, struct sim_host *host,
                     bool begins)
{
    struct state *state = arg;
    const enum dfs_role role = sim_checker_role(run, host);

    (void)index, (void)begins;
    if (role != DFS_ROLE_NONE && alters_host(fault->kind))
        sim_host_set_add(&state->altered, sim_run_host_number(run, host));
    state->journal_replaced |= sim_checker_replaces_journal(run, fault, host);
    state->is_promoted |= fault->kind == SIM_FAULT_PROMOTE;
}

static void on_disk(struct sim_run *run, void *arg, const struct sim_disk_event *event)
{
    struct state *state = arg;

    if (event->done->status != DFS_OK && event->done->status != DFS_NOT_FOUND &&
        sim_checker_role(run, event->host) != DFS_ROLE_NONE)
        sim_host_set_add(&state->explained, sim_run_host_number(run, event->host));
}

static void on_host(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    struct state *state = arg;

    if (change == SIM_HOST_STARTED && sim_checker_role(run, host) != DFS_ROLE_NONE)
        sim_host_set_remove(&state->explained, sim_run_host_number(run, host));
}

static enum dfs_status failure_of(enum dfs_role role, const void *machine, const char **ret_words)
{
    if (role == DFS_ROLE_META) {
        const enum dfs_status status = dfs_meta_failure(machine, ret_words);

        return status == DFS_SUPERSEDED ? DFS_OK : status; /* the process continues as a standby */
    }
    if (role == DFS_ROLE_DATA)
        return dfs_data_failure(machine, ret_words);
    return role == DFS_ROLE_AUTH ? dfs_auth_failure(machine, ret_words) : DFS_OK;
}

static void on_note(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)run, (void)arg;
    if (trace->status != DFS_OK)
        sim_host_hear_step(host);
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    struct state *state = arg;
    const char *words = NULL;
    const enum dfs_status status = failure_of(sim_checker_role(run, host), sim_host_machine(host), &words);

    (void)event, (void)deadline;
    if (status == DFS_OK)
        return;
    const uint32_t number = sim_run_host_number(run, host);

    if (status == DFS_BAD_CONFIG && sim_cluster_node(run->cluster, host)->may_be_revoked)
        return;
    if (state->is_promoted && host == run->cluster->auth.host && status == DFS_SUPERSEDED)
        sim_host_set_add(&state->altered, number); /* its directory now records that it was replaced */
    if (sim_host_set_has(&state->explained, number) ||
        SIM_EXEMPT(run, EXITS_ALTERED, sim_host_set_has(&state->altered, number)) ||
        SIM_EXEMPT(run, EXITS_JOURNAL_REPLACED, state->journal_replaced))
        return;
    sim_run_violation(run, "exits", host, "the process exited although no fault affected it: %s: %s",
                      dfs_status_name(status), words != NULL ? words : dfs_status_words(status));
    sim_host_set_add(&state->explained, number);
}

#define SERVERS (1u << DFS_ROLE_META | 1u << DFS_ROLE_DATA | 1u << DFS_ROLE_AUTH)

const struct sim_checker sim_checker_exits = {.name = "exits",
                                              .state_bytes = sizeof(struct state),
                                              .hooks = {.traces = 1u << DFS_TRACE_NOTE,
                                                        .traces_of = SERVERS,
                                                        .trace = on_note,
                                                        .steps = SERVERS,
                                                        .asks_for_steps = true,
                                                        .after_step = after_step,
                                                        .disk_done_of = SERVERS,
                                                        .disk_done = on_disk,
                                                        .host_changed = on_host,
                                                        .fault = on_fault}};
