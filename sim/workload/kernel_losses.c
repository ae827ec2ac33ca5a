/* Notes when mounts with write-behind lose changes. Programs cannot see that, so this reads their private state. */
#include "sim/workload/kernel_internal.h"

#include "core/files/dirty/dirty.h"
#include "core/files/files_internal.h"
#include "sim/nemesis/nemesis.h"
#include "sim/world/listen.h"

static void note_fault(void *arg, const struct sim_begun_fault *begun)
{
    (void)begun;
    *(bool *)arg = true;
}

/* A queued creation is lost too if the commit that was to publish the open file fails, or its session ends first. Its
 * writer gets the error. */
static void note_unpublished(struct sim_kernel *kernel, const struct dfs_files *files)
{
    bool has_unpublished = false;

    for (const struct dfs_list *at = files->dirty_files.next; at != &files->dirty_files; at = at->next) {
        const struct files_dirty *dirty = dfs_container_of_const(at, struct files_dirty, link);

        if (!files->config.is_posix || dirty->node->state.is_reserved == 0)
            continue;
        has_unpublished = true;
        if (dirty->failed != 0)
            kernel->lost_since = dfs_time_min(kernel->lost_since, kernel->queued_since);
    }
    for (const struct dfs_list *at = files->handles_all.next;
         kernel->queued_since != DFS_NEVER && at != &files->handles_all; at = at->next) {
        const struct files_handle *handle = dfs_container_of_const(at, struct files_handle, link);

        if (files->config.is_posix && handle->is_broken && handle->node->state.is_reserved != 0)
            kernel->lost_since = dfs_time_min(kernel->lost_since, kernel->queued_since);
    }
    kernel->queued_since =
        files->queue.count == 0 && !has_unpublished ? DFS_NEVER : dfs_time_min(kernel->queued_since, now_of(kernel));
}

static void after_step(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    const size_t client = (size_t)((const struct sim_node *)sim_host_user(host) - run->cluster->clients);
    struct sim_kernel *kernel = client < run->cluster->options.mounts ? ((struct sim_kernel **)state)[client] : NULL;
    const struct dfs_files *files = sim_host_machine(host);
    bool has_fault = false;

    (void)event, (void)deadline;
    if (kernel == NULL || files == NULL)
        return;
    /* The exerciser judges the losses that it causes. */
    if (files->queue.errors > kernel->queue_errors && !kernel->is_exercised) {
        kernel->lost_since = dfs_time_min(kernel->lost_since, kernel->queued_since);
        kernel->dropped += files->queue.errors - kernel->queue_errors;
        sim_nemesis_each(run->nemesis, note_fault, &has_fault);
        if (files->queue.error == DFS_QUOTA_EXCEEDED && !run->options.no_checkers)
            sim_run_violation(run, "close_told", host, "a quota refused a change that write-behind had acknowledged");
        else if (!has_fault && !run->options.no_checkers)
            sim_run_violation(run, "close_told", host, "write-behind lost a change, although no fault was injected");
    }
    kernel->queue_errors = files->queue.errors;
    kernel->queued = files->queue.count;
    note_unpublished(kernel, files);
}

/* To that reader, the queued changes look lost. */
static void on_mark(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    struct sim_kernel *const *kernels = state;

    (void)host;
    for (uint32_t i = 0; i < run->cluster->options.mounts && trace->a == DFS_MARK_RECALL_READER_PASSES; i++) {
        if (kernels[i] != NULL)
            kernels[i]->lost_since = dfs_time_min(kernels[i]->lost_since, kernels[i]->queued_since);
    }
}

/* These changes were not acknowledged, so they are no loss. But their programs have seen them succeed. */
static void end(struct sim_run *run, void *state, bool settled)
{
    struct sim_kernel *const *kernels = state;
    uint64_t count = 0;

    (void)settled;
    for (uint32_t i = 0; i < run->cluster->options.mounts; i++)
        count += kernels[i] == NULL ? 0 : kernels[i]->dropped + kernels[i]->queued;
    if (count > 0)
        SIM_UNCHECKED(run, "write_behind",
                      "write-behind has dropped or not confirmed %llu change%s that programs saw succeed",
                      (unsigned long long)count, count == 1 ? "" : "s");
}

void sim_kernels_watch(struct sim_run *run, struct sim_kernel **kernels)
{
    static const struct sim_hooks hooks = {.steps = 1u << DFS_ROLE_CLIENT,
                                           .after_step = after_step,
                                           .traces = 1u << DFS_TRACE_MARK,
                                           .traces_of = 1u << DFS_ROLE_META,
                                           .trace = on_mark,
                                           .end = end};

    if (run->scenario->cluster.mount.write_behind && sim_scenario_mounts(run->scenario) > 0)
        sim_run_listen(run, "write-behind", &hooks, kernels);
}

dfs_time_ns sim_kernel_lost_since(const struct sim_kernel *kernel)
{
    /* Its session may have ended without its knowledge. */
    if (kernel->queued_since != DFS_NEVER && now_of(kernel) - kernel->queued_since > DFS_SESSION_TIMEOUT_NS / 2)
        return dfs_time_min(kernel->lost_since, kernel->queued_since);
    return kernel->lost_since;
}
