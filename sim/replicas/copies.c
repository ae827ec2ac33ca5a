/*
 * Creates the model, and passes the events of a run to its parts.
 */
#include "sim/replicas/copies_internal.h"

#include "core/base/mem.h"

static void after_step(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    struct sim_copies *copies = *(struct sim_copies **)state;
    const struct dfs_meta *leader = sim_cluster_meta(run->cluster);

    (void)event, (void)deadline;
    if (leader != NULL && leader == sim_host_machine(host) && dfs_meta_is_ready(leader)) {
        if (copies->has_stale_roots)
            sim_edits_refresh(copies, leader);
        sim_servers_step(copies);
        sim_commits_step(copies);
    }
}

static void on_trace(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    struct sim_copies *copies = *(struct sim_copies **)state;

    if (trace->kind != DFS_TRACE_REPAIR_STARTED)
        copies->changed_at = sim_run_time(run);
    sim_servers_on_trace(copies, host, trace);
}

static void on_metadata(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    struct sim_copies *copies = *(struct sim_copies **)state;
    const dfs_time_ns now = sim_world_now(run->world);

    (void)host;
    copies->has_stale_roots = copies->has_compacted;
    if (change == SIM_HOST_STARTED)
        copies->metadata_since = now;
    if (change != SIM_HOST_CRASHED && change != SIM_HOST_STOPPED)
        return;
    sim_forged_metadata_stopped(run);
    copies->ready_at = DFS_NEVER;
    copies->are_joins_judged = false;
    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        copies->active_since[i] = DFS_NEVER;
}

static const struct sim_message_hook message_hooks[] = {
    {DFS_MSG_PUT_PLAN, SIM_SENT | SIM_BLIND, sim_commits_on_plan},
    {DFS_MSG_PUT_COMMIT, SIM_DELIVERED, sim_commits_on_commit},
    {DFS_MSG_JOINED, SIM_DELIVERED, sim_servers_on_joined},
    {DFS_MSG_DRAIN, SIM_DELIVERED, sim_servers_on_drain},
    {DFS_MSG_STATUS, SIM_SENT, sim_servers_on_status},
    {DFS_MSG_BLOCK_BAD, SIM_DELIVERED, sim_servers_on_block_bad},
};

static const struct sim_hooks hooks = {
    .traces = 1u << DFS_TRACE_PUBLISHED | 1u << DFS_TRACE_JOINED | 1u << DFS_TRACE_EVICTED | 1u << DFS_TRACE_DELETED |
              1u << DFS_TRACE_BLOCK_BAD | 1u << DFS_TRACE_REPAIR_STARTED,
    .trace = on_trace,
    .messages = message_hooks,
    .messages_count = sizeof message_hooks / sizeof message_hooks[0],
    .steps = 1u << DFS_ROLE_META,
    .after_step = after_step,
    .disk_done_verbs = 1u << DFS_DISK_PUBLISH,
    .disk_done_of = 1u << DFS_ROLE_DATA,
    .disk_done = sim_servers_on_renamed,
    .changed = sim_versions_on_changed,
    .rolled_back = sim_versions_on_rolled_back,
    .expiring = sim_versions_on_expiring,
    .answered = sim_versions_on_answered,
    .host_changed = sim_servers_on_host,
    .fault = sim_servers_on_fault,
    .metadata_changed = on_metadata,
};

static_assert(sizeof(struct dfs_block_id) == DFS_ID_BYTES + 8,
              "struct dfs_block_id is used as a hash key, so it must have no padding");

struct sim_copies *sim_copies_new(struct sim_run *run)
{
    struct sim_copies *copies = dfs_alloc_zero(sizeof *copies);

    copies->run = run;
    copies->ready_at = DFS_NEVER;
    copies->files = &run->ledger.files;
    copies->part = sim_files_part(copies->files, sizeof(struct sim_copies_about));
    dfs_list_init(&copies->versions);
    dfs_list_init(&copies->live);
    copies->hosts = dfs_alloc_zero_array(run->cluster->options.data, sizeof(struct sim_host *));
    copies->risks = sim_risks_new(run->cluster->options.data, (uint32_t)run->scenario->cluster.settings.replication);
    copies->active_since = dfs_alloc_zero_array(run->cluster->options.data, sizeof *copies->active_since);
    copies->members = dfs_alloc_zero_array(run->cluster->options.data, sizeof *copies->members);
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        copies->hosts[i] = run->cluster->data[i].host;
        copies->active_since[i] = DFS_NEVER;
        copies->members[i] = (struct sim_member){
            .away_since = DFS_NEVER, .drained_since = DFS_NEVER, .disk = run->cluster->data[i].disk};
    }
    dfs_map_init(&copies->blocks_by_id, offsetof(struct sim_block, id), sizeof(struct dfs_block_id), 0);
    *(struct sim_copies **)sim_listeners_add_owned(run, "copies", &hooks, sizeof(void *)) = copies;
    return copies;
}

void sim_copies_free(struct sim_copies *copies)
{
    if (copies == NULL)
        return;
    sim_records_close(copies);
    dfs_free(copies->hosts);
    dfs_free(copies->active_since);
    dfs_free(copies->members);
    sim_risks_free(copies->risks);
    dfs_free(copies->bytes);
    sim_forged_close(&copies->forged);
    dfs_free(copies);
}

dfs_time_ns sim_copies_metadata_since(const struct sim_run *run)
{
    return run->copies->metadata_since;
}

bool sim_copies_has_forged(const struct sim_run *run)
{
    return run->copies->forged.files_count > 0;
}

dfs_time_ns sim_copies_changed_at(const struct sim_run *run)
{
    return run->copies->changed_at;
}

struct sim_risk_figures sim_copies_risk(const struct sim_copies *copies)
{
    struct sim_risk_figures figures = sim_risk_figures(copies->risks);
    const struct sim_version *version = NULL;

    while ((version = sim_copies_version_next(copies, version)) != NULL) {
        for (uint32_t i = 0; i < version->blocks_count && version->blocks != NULL; i++)
            if (version->blocks[i] != NULL)
                sim_risk_add_open(version->blocks[i], sim_world_now(copies->run->world), &figures);
    }
    return figures;
}
