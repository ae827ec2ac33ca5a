/* A fault that takes effect while the job does not use the cluster says nothing about how the job handles it. */
#include "sim/exec/exec.h"

#include "core/base/mem.h"

struct exec_fault {
    uint32_t mounts; /* a bit for each that it may affect; 0: it has not begun */
    dfs_time_ns until;
    bool has_met_job;
};

void exec_faults_expose(struct exec *exec)
{
    for (size_t i = 0; i < exec->scenario->faults_count; i++) {
        struct exec_fault *fault = &exec->faults[i];

        fault->has_met_job |= (fault->mounts & exec->used) != 0 && sim_run_time(exec->run) <= fault->until;
    }
}

static void on_fault(struct sim_run *run, void *state, size_t index, const struct sim_fault *fault,
                     struct sim_host *host, bool begins)
{
    struct exec *exec = state;
    uint32_t mounts = UINT32_MAX;
    bool is_exposed = exec->has_lost_client;

    if (!begins || index >= exec->scenario->faults_count)
        return;
    while (index > 0 && exec->scenario->faults[index].is_again)
        index--; /* the repetitions count as one fault */
    for (uint32_t i = 0; i < exec->mounts_count; i++) {
        if (exec->mounts[i].host == host)
            mounts = 1u << i;
        is_exposed |= exec->is_running && !dfs_list_empty(&exec->mounts[i].requests);
    }
    const dfs_time_ns until = fault->for_ns > 0 ? sim_run_time(run) + (dfs_duration_ns)fault->for_ns : DFS_NEVER;

    exec->faults[index].mounts |= mounts;
    exec->faults[index].until = dfs_time_max(exec->faults[index].until, until);
    if (is_exposed)
        exec_faults_expose(exec);
}

void exec_faults_attach(struct exec *exec)
{
    static const struct sim_hooks hooks = {.fault = on_fault};

    exec->faults = dfs_alloc_zero_array(exec->scenario->faults_count + 1, sizeof *exec->faults);
    sim_run_listen(exec->run, "exec_faults", &hooks, exec);
}

void exec_faults_report(struct exec *exec)
{
    for (size_t i = 0; i < exec->scenario->faults_count; i++) {
        const struct sim_fault *fault = &exec->scenario->faults[i];

        if (exec->faults[i].mounts != 0 && !exec->faults[i].has_met_job)
            SIM_UNCHECKED(exec->run, "job_faults", "the job made no call that fault %zu (line %u, %s) could affect",
                          sim_fault_number(exec->scenario, i), fault->line, sim_fault_name(fault->kind));
    }
}
