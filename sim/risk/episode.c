#include "sim/risk/episode.h"

#include "core/base/mem.h"
#include "core/meta/copies/repair.h"
#include "core/meta/server/server.h"
#include "sim/run/run.h"

#include <math.h>

/* Steps grow with the time since the phase began, so that short and long repairs have the same precision. */
#define STEP_LEAST_NS (2 * DFS_MILLISECONDS)
#define STEP_SHARE_REPAIRING 25
#define STEP_SHARE_WAITING 2

/* Beyond the waits that settings explain: retries and the join of a new server. */
#define STALL_NS (40 * DFS_SECONDS)
#define STALL_INTERVALS 10

/* After that much more without a finished copy, the repair is taken to fail for ever. */
#define HOPELESS_NS (600 * DFS_SECONDS)

/* Safe mode at startup must have ended before the first failure. */
#define WARM_UP_INTERVALS 20

bool sim_episode_is_undetected(const struct sim_episode *episode)
{
    return episode->run->evictions_count < episode->failed_count;
}

/* A server that only waits for its repair_bandwidth counts as busy. */
static bool is_repairing(const struct sim_episode *episode)
{
    const struct dfs_meta *meta = sim_cluster_meta(episode->run->cluster);

    return meta != NULL && !sim_episode_is_undetected(episode) &&
           (meta->repair->running > 0 || dfs_heap_next(&meta->repair->frees) != DFS_NEVER);
}

/* Ends a step exactly where the stretching of time begins. */
static void on_trace(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    const struct sim_episode *episode = state;

    (void)host;
    if (trace->kind == DFS_TRACE_EVICTED || (!episode->is_repairing && !sim_episode_is_undetected(episode)))
        sim_world_stop(run->world);
}

static void attach(struct sim_run *run, void *arg)
{
    static const struct sim_hooks hooks = {.traces = 1u << DFS_TRACE_EVICTED | 1u << DFS_TRACE_REPAIR_STARTED,
                                           .trace = on_trace};

    sim_run_listen(run, "risk", &hooks, arg);
}

static void run_to(const struct sim_episode *episode, dfs_time_ns at)
{
    struct sim_world *world = episode->run->world;

    while (sim_world_now(world) < at && sim_world_run(world, at) == SIM_END_STOPPED)
        continue;
}

static dfs_duration_ns intervals(const struct sim_episode *episode, int64_t count)
{
    return (dfs_duration_ns)(count * episode->run->cluster->options.settings.heartbeat_interval_ns);
}

bool sim_episode_open(struct sim_episode *episode, const struct sim_scenario *scenario, const struct sim_sample *sample,
                      double replace_s, uint64_t seed, struct dfs_why *ret_why)
{
    const struct sim_run_options options = {
        .seed = seed, .no_checkers = true, .no_audit = true, .attach = attach, .attach_arg = episode};

    *episode = (struct sim_episode){.sample = *sample, .replace_s = replace_s, .is_repairing = true};
    episode->run = sim_run_new(scenario, &options);
    if (!sim_run_begin(episode->run)) {
        dfs_why_set(ret_why, "%s", episode->run->reason);
        return false;
    }
    run_to(episode, sim_world_now(episode->run->world) +
                        intervals(episode, WARM_UP_INTERVALS + scenario->cluster.settings.warmup_intervals));
    episode->failed_s = dfs_alloc_zero_array((size_t)scenario->cluster.data, sizeof *episode->failed_s);
    episode->exposures = sim_exposures_new(episode->run);
    episode->exposure = episode->healthy = sim_exposures_look(episode->exposures);
    if (episode->run->evictions_count > 0)
        dfs_why_set(ret_why, "cannot estimate the risk: data servers were evicted although none had failed; "
                             "reduce the network latency or loss in the scenario");
    return episode->run->evictions_count == 0;
}

void sim_episode_close(struct sim_episode *episode)
{
    if (episode->exposures != NULL)
        sim_exposures_free(episode->exposures);
    dfs_free(episode->failed_s);
    sim_run_free(episode->run);
}

double sim_episode_fail(struct sim_episode *episode, dfs_time_ns at, double real_s, enum sim_unit_kind kind,
                        double share)
{
    struct sim_run *run = episode->run;
    double weight;

    run_to(episode, at);
    episode->before = sim_exposures_look(episode->exposures);
    if (episode->before.safe[kind] == 0)
        return 0;
    const uint32_t unit = sim_exposures_select(episode->exposures, kind, share, &weight);

    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        struct sim_host *host = run->cluster->data[i].host;

        if (sim_unit_of(run, kind, i) != unit || !sim_host_is_up(host))
            continue;
        /* A server exits when its disk fails, but a dead host closes no connection. */
        sim_host_crash(host, SIM_UNSYNCED_LOSE, kind == SIM_UNIT_DISK ? SIM_STREAMS_RESET : SIM_STREAMS_SILENT);
        episode->failed_s[i] = real_s;
        episode->failed_count++;
    }
    episode->real_s = real_s;
    episode->grace_until_s = real_s + episode->sample.grace_cut_s;
    episode->is_repairing = false;
    episode->phase_since = episode->progress_at = sim_world_now(run->world);
    episode->exposure = sim_exposures_look(episode->exposures);
    return weight;
}

/* Steps ------------------------------------------------------------------------------------------------------------ */

static void step_end(struct sim_episode *episode, const struct sim_exposure *before, double real_s,
                     struct sim_episode_step *step)
{
    step->to = sim_world_now(episode->run->world);
    step->real_from_s = episode->real_s;
    step->real_s = real_s;
    episode->real_s += real_s;
    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++) {
        step->fatal[kind] = (before->fatal[kind] + episode->exposure.fatal[kind]) / 2.0;
        step->safe[kind] = (before->safe[kind] + episode->exposure.safe[kind]) / 2.0;
    }
}

static void simulate(struct sim_episode *episode, struct sim_episode_step *step)
{
    struct sim_world *world = episode->run->world;
    const struct sim_exposure before = episode->exposure;
    const bool was_undetected = sim_episode_is_undetected(episode);
    const bool was_repairing = episode->is_repairing;
    const dfs_duration_ns length =
        (step->from - episode->phase_since) / (was_repairing ? STEP_SHARE_REPAIRING : STEP_SHARE_WAITING);

    (void)sim_world_run(world, step->from + dfs_time_max(length, STEP_LEAST_NS));
    const dfs_time_ns now = sim_world_now(world);

    episode->exposure = sim_exposures_look(episode->exposures);
    episode->is_repairing = is_repairing(episode);
    if (episode->copies != episode->run->repair_copies)
        episode->progress_at = now;
    episode->copies = episode->run->repair_copies;
    if (was_undetected && !sim_episode_is_undetected(episode))
        episode->detection = now - episode->phase_since;
    if (was_repairing != episode->is_repairing || was_undetected != sim_episode_is_undetected(episode))
        episode->phase_since = now;
    /* A repair that has ended did so in the middle of the step, on average. */
    const double busy_share = !was_repairing ? 0 : episode->is_repairing ? 1 : 0.5;

    step->is_stretched = was_repairing && episode->sample.time_stretch > 1;
    step_end(episode, &before, (double)(now - step->from) / 1e9 * (1 + busy_share * (episode->sample.time_stretch - 1)),
             step);
}

static dfs_duration_ns stall_ns(const struct sim_episode *episode)
{
    const struct dfs_settings *settings = &episode->run->cluster->options.settings;

    return (dfs_duration_ns)settings->repair_grace_ns + STALL_NS +
           intervals(episode, settings->brake_release_intervals + STALL_INTERVALS);
}

/* When the server that has been down longest failed. INFINITY: all are running. */
static double oldest_failure_s(const struct sim_episode *episode)
{
    const struct sim_cluster *cluster = episode->run->cluster;
    double oldest_s = INFINITY;

    for (uint32_t i = 0; i < cluster->options.data; i++) {
        if (!sim_host_is_up(cluster->data[i].host))
            oldest_s = fmin(oldest_s, episode->failed_s[i]);
    }
    return oldest_s;
}

bool sim_episode_is_over(const struct sim_episode *episode)
{
    const struct sim_exposure *now = &episode->exposure;
    bool is_spread = true;

    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++)
        is_spread = is_spread && now->fatal[kind] <= episode->healthy.fatal[kind];
    return now->is_whole && (is_spread || isinf(oldest_failure_s(episode)));
}

static void replace_due(struct sim_episode *episode)
{
    struct sim_cluster *cluster = episode->run->cluster;

    for (uint32_t i = 0; i < cluster->options.data; i++) {
        struct sim_node *node = &cluster->data[i];

        if (sim_host_is_up(node->host) || episode->failed_s[i] + episode->replace_s > episode->real_s)
            continue;
        sim_cluster_disk_replace(node, sim_cluster_disk_new(cluster, node, NULL));
        sim_host_restart(node->host);
    }
    episode->phase_since = episode->progress_at = sim_world_now(episode->run->world);
    episode->exposure = sim_exposures_look(episode->exposures);
}

static void wait_until(struct sim_episode *episode, double real_s, struct sim_episode_step *step)
{
    step_end(episode, &episode->exposure, real_s - episode->real_s, step);
    episode->real_s = real_s; /* without rounding, so that the wait is over */
}

bool sim_episode_step(struct sim_episode *episode, struct sim_episode_step *ret_step)
{
    const bool is_idle = !episode->is_repairing && !sim_episode_is_undetected(episode);
    const dfs_time_ns now = sim_world_now(episode->run->world);

    *ret_step = (struct sim_episode_step){.from = now, .is_whole = episode->exposure.is_whole};
    /* Blocks with one replica do not wait for repair_grace, and their repair starts within a moment. */
    if (is_idle && now - episode->phase_since >= DFS_SECONDS && episode->real_s < episode->grace_until_s) {
        wait_until(episode, episode->grace_until_s, ret_step);
        return true;
    }
    if (is_idle && now - episode->phase_since > stall_ns(episode)) {
        const double due_s = oldest_failure_s(episode) + episode->replace_s;

        if (isinf(due_s))
            return false;
        if (episode->real_s < due_s) {
            wait_until(episode, due_s, ret_step);
            return true;
        }
        replace_due(episode);
    }
    if (now - episode->progress_at > 3 * stall_ns(episode) + HOPELESS_NS)
        return false;
    simulate(episode, ret_step);
    return true;
}
