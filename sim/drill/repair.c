#include "sim/drill/repair.h"

#include "core/base/mem.h"
#include "core/meta/copies/repair.h"
#include "core/meta/server/server.h"
#include "sim/drill/action.h"
#include "sim/drill/census.h"
#include "sim/drill/target.h"
#include "sim/replicas/shards.h"

#include <math.h>

/* A throttled server may be silent for the time of a few blocks. */
#define STALL_BLOCKS 4

struct repair {
    const struct sim_drill_plan *plan;
    enum sim_drill_kind kind;
    struct sim_drill_result *result;
    struct sim_action action;
    struct sim_census census;
    double at_first_bytes; /* that were missing */
    dfs_duration_ns stall_ns;
    double real_s;
    double evicted_s; /* negative: not yet */
    bool has_begun;
    bool is_copying;
    bool has_safe_mode;
};

/* Ends a step exactly where the stretching of time begins. */
static void on_trace(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    struct repair *repair = state;

    (void)host;
    repair->has_safe_mode |= trace->kind == DFS_TRACE_BRAKE_ON;
    if (repair->has_begun && !repair->is_copying)
        sim_world_stop(run->world);
}

static struct sim_census census_of(const struct repair *repair, double *ret_stored_bytes)
{
    return sim_census_take(repair->action.run, &repair->plan->sample, &repair->result->target.servers,
                           repair->kind == SIM_DRILL_DRAIN, ret_stored_bytes);
}

/* How long the real cluster delays the repair of blocks that still have several replicas. */
static double delay_s(const struct repair *repair)
{
    const struct dfs_settings *settings = &repair->plan->real->cluster.settings;
    const double safe_mode_ns = (double)settings->brake_release_intervals * (double)settings->heartbeat_interval_ns;

    return fmax((double)settings->repair_grace_ns, repair->has_safe_mode ? safe_mode_ns : 0) / 1e9;
}

/* Accounts for a step that began at this time of the scenario. */
static void add_step(struct repair *repair, dfs_time_ns from)
{
    const struct sim_run *run = repair->action.run;
    const struct dfs_meta *meta = sim_action_leader(&repair->action);
    const bool was_copying = repair->is_copying;
    const dfs_time_ns now = sim_run_time(run);

    /* A server that only waits for its repair_bandwidth counts as copying. */
    repair->is_copying = meta != NULL && meta->repair->under > meta->repair->lost &&
                         (meta->repair->running > 0 || dfs_heap_next(&meta->repair->frees) != DFS_NEVER);
    repair->real_s += (double)(now - from) / 1e9;
    /* A restart lasts no longer with more data, because each server returns with its replicas. */
    if (was_copying && repair->kind != SIM_DRILL_RESTART) {
        const dfs_time_ns until = repair->is_copying ? now : dfs_time_max(from, run->repair_last_at);

        repair->real_s += (double)(until - from) / 1e9 * (repair->plan->sample.time_stretch - 1);
    }
    if (repair->evicted_s < 0 && run->evictions_count > 0)
        repair->evicted_s = repair->real_s;
    /* The sample's delay is shorter. It ends when only blocks that had to wait are left. */
    if (repair->evicted_s >= 0 && repair->is_copying && meta->repair->one_copy == 0 &&
        repair->kind != SIM_DRILL_RESTART)
        repair->real_s = fmax(repair->real_s, repair->evicted_s + delay_s(repair));
}

static int64_t largest_block_bytes(const struct repair *repair)
{
    const struct sim_holds_words *holds = &repair->plan->sampled.cluster.holds;
    int64_t bytes = 0;

    for (size_t i = 0; i < holds->groups_count; i++)
        bytes = holds->groups[i].block_bytes > bytes ? holds->groups[i].block_bytes : bytes;
    return bytes;
}

/* After so long without a copy or a restart, there will be none. Call it while there is a leader. */
static dfs_duration_ns stall_ns(const struct repair *repair)
{
    const struct dfs_settings *settings = &repair->plan->sampled.cluster.settings;
    const int64_t bandwidth = settings->repair_bandwidth_bytes_per_s;
    const dfs_duration_ns backoff_ns = sim_action_leader(&repair->action)->repair->policy.backoff_ns;
    const double block_s = bandwidth > 0 ? (double)largest_block_bytes(repair) / (double)bandwidth : 0;

    return sim_action_patience(settings) + repair->action.down_ns + (backoff_ns << META_BACKOFF_STEPS) +
           (dfs_duration_ns)(settings->repair_grace_ns +
                             settings->brake_release_intervals * settings->heartbeat_interval_ns) +
           (dfs_duration_ns)(STALL_BLOCKS * block_s * 1e9);
}

static void show_progress(const struct repair *repair)
{
    const struct sim_action *action = &repair->action;
    const double copied_bytes = (double)action->run->repair_bytes * repair->plan->sample.stretch;

    repair->plan->options.progress("repair", action->turns_count > 0
                                                 ? (double)action->turn / action->turns_count
                                                 : fmin(1, copied_bytes / fmax(1, repair->at_first_bytes)));
}

static bool run_to_end(struct repair *repair)
{
    struct sim_action *action = &repair->action;
    struct sim_run *run = action->run;
    uint64_t counted_copies = run->repair_copies;

    while (!repair->result->is_repaired) {
        const dfs_time_ns from = sim_run_time(run);

        if (from - dfs_time_max(action->since - run->zero, run->repair_last_at) > repair->stall_ns)
            break;
        if (!sim_action_wait(action, SIM_ACTION_STEP_NS, &repair->result->why))
            return false;
        add_step(repair, from);
        if (!repair->is_copying && counted_copies != run->repair_copies) {
            repair->census = census_of(repair, NULL);
            counted_copies = run->repair_copies;
        }
        repair->result->is_repaired = sim_action_advance(action) && repair->census.missing_bytes == 0 &&
                                      sim_action_leader(action) != NULL && !repair->result->target.has_etcd;
        show_progress(repair);
    }
    return true;
}

static void note_space(struct repair *repair)
{
    const struct sim_scenario *scenario = repair->plan->real;
    struct sim_drill_result *result = repair->result;
    double *stored_bytes = dfs_alloc_zero_array((size_t)scenario->cluster.data, sizeof *stored_bytes);

    repair->census = census_of(repair, stored_bytes);
    for (uint32_t i = 0; i < (uint32_t)scenario->cluster.data; i++) {
        const struct sim_has has = sim_scenario_has(scenario, 2 + i);
        const double share = fmin(1, (stored_bytes[i] + (double)has.other_bytes) / (double)has.disk_bytes);

        if (sim_host_set_has(&result->target.servers, 2 + i) ||
            (result->fullest.text[0] != '\0' && share <= result->fullest_share))
            continue;
        result->fullest = sim_drill_server_name(scenario, 2 + i);
        result->fullest_share = share;
    }
    dfs_free(stored_bytes);
}

/* The remaining data servers that could certainly store another block. */
static uint32_t servers_with_space(const struct repair *repair)
{
    const struct sim_cluster_words *words = &repair->plan->sampled.cluster;
    const double usable = 1 - (double)words->settings.reserve_ppb / (double)DFS_SHARE_ONE;
    uint32_t count = 0;

    for (uint32_t i = 0; i < (uint32_t)words->data; i++) {
        const struct sim_disk *disk = repair->action.run->cluster->data[i].disk;
        const struct sim_disk_usage usage = sim_disk_usage(disk);
        const uint64_t block_bytes = sim_disk_charge(disk, (uint64_t)(largest_block_bytes(repair) / words->scale) + 1);

        count += !sim_host_set_has(&repair->result->target.servers, 2 + i) &&
                 (double)(usage.used_bytes + 2 * block_bytes) < (double)usage.capacity_bytes * usable;
    }
    return count;
}

/* Unlike a repair, a drain puts no third shard on a host. */
static bool is_drain_crowded(const struct repair *repair)
{
    struct sim_host_set staying = {{0}};

    for (uint32_t i = 2; i < 2 + repair->action.run->cluster->options.data; i++) {
        if (!sim_host_set_has(&repair->result->target.servers, i))
            sim_host_set_add(&staying, i);
    }
    return repair->kind == SIM_DRILL_DRAIN && repair->census.lacks_shards &&
           !sim_shards_fit_on(repair->action.run, &staying);
}

static uint32_t problems_of(const struct repair *repair)
{
    const struct sim_cluster_words *cluster = &repair->plan->real->cluster;
    const struct sim_drill_target *target = &repair->result->target;
    const struct sim_census *census = &repair->census;
    const struct sim_drill_domains domains = sim_drill_domains(repair->plan->real);
    uint32_t servers = 0;
    uint32_t problems = 0;

    if (repair->kind == SIM_DRILL_ZONE && domains.zones == 1)
        return 1u << SIM_PROBLEM_ONE_ZONE;
    if (repair->kind == SIM_DRILL_ZONE && domains.split_host.text[0] != '\0')
        problems |= 1u << SIM_PROBLEM_SPLIT_HOST;
    for (uint32_t i = 0; i < (uint32_t)cluster->data; i++)
        servers += !sim_host_set_has(&target->servers, 2 + i);
    if (target->has_metadata || target->has_etcd)
        problems |= 1u << (cluster->metadata == 1 ? SIM_PROBLEM_ONE_CONTROL_HOST : SIM_PROBLEM_CONTROL_HOSTS);
    else if (target->has_auth)
        problems |= 1u << SIM_PROBLEM_NO_AUTH;
    if (census->lost_single_bytes > 0)
        problems |= 1u << SIM_PROBLEM_ONE_REPLICA;
    if (cluster->replication == 1 && servers < cluster->data && repair->kind != SIM_DRILL_DRAIN)
        problems |= 1u << SIM_PROBLEM_NEW_FILES;
    if (census->lost_bytes > census->lost_single_bytes)
        problems |= 1u << (repair->kind == SIM_DRILL_DISK ? SIM_PROBLEM_SHARED_DISK : SIM_PROBLEM_SHARED_HOST);
    else if (servers < census->replication || servers < cluster->replication || is_drain_crowded(repair))
        problems |= 1u << SIM_PROBLEM_FEW_SERVERS;
    else if (servers_with_space(repair) < census->replication)
        problems |= 1u << SIM_PROBLEM_NO_SPACE;
    return problems;
}

static bool measure(struct repair *repair)
{
    struct sim_drill_result *result = repair->result;

    result->target = sim_drill_target_choose(repair->plan, repair->action.run, repair->kind);
    repair->census = census_of(repair, NULL);
    repair->at_first_bytes = repair->census.missing_bytes;
    repair->stall_ns = stall_ns(repair);
    repair->has_begun = true;
    sim_action_begin(&repair->action, repair->kind, &result->target);
    if (!run_to_end(repair))
        return false;
    note_space(repair);
    result->repair_s = repair->at_first_bytes > 0 || repair->kind == SIM_DRILL_RESTART ? repair->real_s : 0;
    result->missing_bytes = repair->census.missing_bytes;
    result->most_missing = repair->census.most_missing;
    result->lost_bytes =
        result->target.has_metadata ? (double)repair->plan->sample.data_bytes : repair->census.lost_bytes;
    result->problems = problems_of(repair);
    return true;
}

bool sim_drill_repair(const struct sim_drill_plan *plan, enum sim_drill_kind kind, struct sim_drill_result *result)
{
    static const struct sim_hooks hooks = {.traces = 1u << DFS_TRACE_REPAIR_STARTED | 1u << DFS_TRACE_BRAKE_ON,
                                           .trace = on_trace};
    struct repair repair = {.plan = plan, .kind = kind, .result = result, .evicted_s = -1};

    plan->options.progress("repair", 0);
    const bool is_measured =
        sim_action_open(&repair.action, &plan->sampled, &plan->options, &hooks, &repair, &result->why) &&
        measure(&repair);

    sim_action_close(&repair.action);
    return is_measured;
}
