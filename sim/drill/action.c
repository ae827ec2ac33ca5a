#include "sim/drill/action.h"

#include "core/base/mem.h"
#include "core/meta/nodes/table.h"
#include "sim/replicas/copies.h"
#include "sim/world/others.h"

/* Beyond the setting `warmup`. */
#define WARM_UP_INTERVALS 20

/* After a metadata or auth server has restarted, the next one waits so long. */
#define SETTLE_INTERVALS 5

struct listener {
    const struct sim_hooks *hooks;
    void *state;
};

static void attach(struct sim_run *run, void *arg)
{
    const struct listener *listener = arg;

    sim_run_listen(run, "drill", listener->hooks, listener->state);
}

static dfs_duration_ns intervals(const struct sim_action *action, int64_t count)
{
    return (dfs_duration_ns)(count * action->run->cluster->options.settings.heartbeat_interval_ns);
}

dfs_duration_ns sim_action_patience(const struct dfs_settings *settings)
{
    return (dfs_duration_ns)(2 * settings->request_timeout_ns + 4 * settings->lead_timeout_ns +
                             (WARM_UP_INTERVALS + settings->warmup_intervals) * settings->heartbeat_interval_ns);
}

bool sim_action_wait(const struct sim_action *action, dfs_duration_ns ns, struct dfs_why *ret_why)
{
    struct sim_world *world = action->run->world;

    if (sim_world_run(world, sim_world_now(world) + ns) != SIM_END_BUDGET)
        return true;
    dfs_why_set(ret_why, "the simulation exceeded its limit of events; try a smaller --sample");
    return false;
}

const struct dfs_meta *sim_action_leader(const struct sim_action *action)
{
    const struct dfs_meta *meta = sim_cluster_meta(action->run->cluster);

    return meta != NULL && dfs_meta_is_ready(meta) && meta->nodes->warm ? meta : NULL;
}

bool sim_action_open(struct sim_action *action, const struct sim_scenario *scenario,
                     const struct sim_drill_options *options, const struct sim_hooks *hooks, void *state,
                     struct dfs_why *ret_why)
{
    struct listener listener = {hooks, state};
    const struct sim_run_options run_options = {
        .seed = options->seed, .no_checkers = true, .no_audit = true, .attach = attach, .attach_arg = &listener};

    *action = (struct sim_action){.run = sim_run_new(scenario, &run_options), .down_ns = options->restart_ns};
    if (!sim_run_begin(action->run)) {
        dfs_why_set(ret_why, "%s", action->run->reason);
        return false;
    }
    if (!sim_action_wait(action, intervals(action, WARM_UP_INTERVALS + scenario->cluster.settings.warmup_intervals),
                         ret_why))
        return false;
    /* A target that includes the leader must do so in both runs of a drill. */
    if (action->run->evictions_count == 0 && sim_action_leader(action) != NULL &&
        sim_cluster_meta_host(action->run->cluster) == action->run->cluster->meta.host)
        return true;
    dfs_why_set(ret_why, "the cluster was unstable before the drill; reduce the network latency or loss in the "
                         "scenario, or raise heartbeat_interval");
    return false;
}

void sim_action_close(struct sim_action *action)
{
    dfs_free(action->turns);
    sim_run_free(action->run);
}

/* Restarts --------------------------------------------------------------------------------------------------------- */

static void enter(struct sim_action *action, enum sim_action_phase phase)
{
    action->phase = phase;
    action->since = sim_world_now(action->run->world);
}

static void stop_next(struct sim_action *action)
{
    struct sim_host *host = sim_run_host(action->run, action->turns[action->turn]);
    const enum dfs_role role = ((const struct sim_node *)sim_host_user(host))->role;

    (void)sim_cluster_stop(action->run->cluster, host,
                           role == DFS_ROLE_DATA   ? (uint32_t)DFS_DATA_LEAVE
                           : role == DFS_ROLE_META ? (uint32_t)DFS_META_STOP
                                                   : (uint32_t)DFS_AUTH_STOP);
    enter(action, SIM_ACTION_STOPPING);
}

static void plan_turns(struct sim_action *action)
{
    const struct sim_host_counts counts = sim_scenario_hosts(action->run->scenario);

    action->turns = dfs_alloc_zero_array(sim_hosts_count(counts), sizeof *action->turns);
    for (uint32_t i = 2; i < sim_hosts_count(counts); i++) {
        if (i < 2 + counts.data || i >= 2 + counts.data + counts.clients)
            action->turns[action->turns_count++] = i;
    }
    action->turns[action->turns_count++] = 0;
    action->turns[action->turns_count++] = sim_host_meta(counts, 0);
}

static bool is_back(const struct sim_action *action, uint32_t number)
{
    struct sim_run *run = action->run;
    struct sim_host_set active;

    if (sim_action_leader(action) == NULL || sim_copies_active(run, &active) < run->cluster->options.data)
        return false;
    if (number >= 2 && number < 2 + run->cluster->options.data)
        return sim_copies_active_since(run, number - 2) >= action->since;
    return sim_world_now(run->world) - action->since >= intervals(action, SETTLE_INTERVALS);
}

bool sim_action_advance(struct sim_action *action)
{
    if (action->turn == action->turns_count)
        return true;
    struct sim_host *host = sim_run_host(action->run, action->turns[action->turn]);

    switch (action->phase) {
    case SIM_ACTION_STOPPING:
        if (!sim_host_is_up(host))
            enter(action, SIM_ACTION_DOWN);
        break;
    case SIM_ACTION_DOWN:
        if (sim_world_now(action->run->world) - action->since < action->down_ns)
            break;
        sim_host_restart(host);
        enter(action, SIM_ACTION_STARTING);
        break;
    case SIM_ACTION_STARTING:
        if (is_back(action, action->turns[action->turn]) && ++action->turn < action->turns_count)
            stop_next(action);
        break;
    }
    return action->turn == action->turns_count;
}

/* Failures --------------------------------------------------------------------------------------------------------- */

void sim_action_begin(struct sim_action *action, enum sim_drill_kind kind, const struct sim_drill_target *target)
{
    struct sim_run *run = action->run;

    action->since = sim_world_now(run->world);
    if (kind == SIM_DRILL_RESTART) {
        plan_turns(action);
        stop_next(action);
        return;
    }
    for (uint32_t i = 0; i < sim_hosts_count(sim_scenario_hosts(run->scenario)); i++) {
        if (!sim_host_set_has(&target->servers, i))
            continue;
        /* A server exits when its disk fails, but a dead host closes no connection. */
        if (kind == SIM_DRILL_DRAIN)
            sim_others_drain(run->cluster, i - 2, true);
        else
            sim_host_crash(sim_run_host(run, i), SIM_UNSYNCED_LOSE,
                           kind == SIM_DRILL_DISK ? SIM_STREAMS_RESET : SIM_STREAMS_SILENT);
    }
    if (target->has_etcd && run->cluster->log != NULL)
        sim_log_majority(run->cluster->log, false);
}
