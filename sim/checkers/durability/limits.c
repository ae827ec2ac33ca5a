/*
 * limits: copies of repair under way stay within repair_per_source, repair_per_target and repair_total. The checker
 * `cluster_settings` verifies the values that the leader has for them. With packs, 16 small blocks count as one.
 */
#include "core/base/mem.h"
#include "sim/checkers/checkers.h"
#include "core/meta/copies/copymap.h"
#include "core/base/minmax.h"

#include <string.h>

#define WHOLE 16

struct state {
    uint32_t *sources; /* running copies, by data server, in sixteenths */
    uint32_t *targets;
    uint32_t total;
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    state->sources = dfs_alloc_zero((run->cluster->options.data + 1) * sizeof *state->sources);
    state->targets = dfs_alloc_zero((run->cluster->options.data + 1) * sizeof *state->targets);
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_free(state->sources);
    dfs_free(state->targets);
}

static void over(struct sim_run *run, const char *what, uint32_t node, uint32_t count, int64_t limit)
{
    sim_run_violation(run, "limits", sim_cluster_meta_host(run->cluster),
                      "%u block transfers are running %s d%u; the limit is %lld", count, what, node + 1,
                      (long long)limit);
}

static uint32_t weight_of(const struct sim_run *run, const struct dfs_meta *meta, const struct dfs_block_id *id)
{
    const meta_block_no block = sim_scenario_has_packs(run->scenario) ? meta_block_find(meta, id) : 0;

    return block != 0 && meta_blockmap_block(meta->map, block)->length_bytes < DFS_BLOCK_BYTES_MIN ? 1 : WHOLE;
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    struct state *state = arg;
    const uint32_t target = sim_checker_data_index(run, &trace->node);
    const uint32_t source = sim_checker_data_index(run, &trace->node2);
    const struct dfs_meta_config *config = dfs_meta_config_of(sim_host_machine(host));
    const uint32_t weight = weight_of(run, sim_host_machine(host), &trace->block);

    if (target == UINT32_MAX || source == UINT32_MAX)
        return;
    if (trace->kind == DFS_TRACE_REPAIR_DONE) {
        state->total -= (uint32_t)dfs_min(state->total, weight);
        state->sources[source] -= (uint32_t)dfs_min(state->sources[source], weight);
        state->targets[target] -= (uint32_t)dfs_min(state->targets[target], weight);
        return;
    }
    state->sources[source] += weight;
    if (state->sources[source] / WHOLE > config->repair_per_source)
        over(run, "from", source, state->sources[source] / WHOLE, config->repair_per_source);
    state->targets[target] += weight;
    if (state->targets[target] / WHOLE > config->repair_per_target)
        over(run, "to", target, state->targets[target] / WHOLE, config->repair_per_target);
    state->total += weight;
    if (state->total / WHOLE > config->repair_total)
        sim_run_violation(run, "limits", sim_cluster_meta_host(run->cluster),
                          "%u block transfers are running in total; the limit is %lld", state->total / WHOLE,
                          (long long)config->repair_total);
}

static void on_metadata(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    struct state *state = arg;

    (void)host;
    if (change != SIM_HOST_STARTED)
        return;
    memset(state->sources, 0, run->cluster->options.data * sizeof *state->sources);
    memset(state->targets, 0, run->cluster->options.data * sizeof *state->targets);
    state->total = 0;
}

const struct sim_checker sim_checker_limits = {
    .name = "limits",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init,
              .close = close_state,
              .traces = 1u << DFS_TRACE_REPAIR_STARTED | 1u << DFS_TRACE_REPAIR_DONE,
              .trace = on_trace,
              .metadata_changed = on_metadata}};
