#include "sim/drill/outage.h"

#include "core/base/minmax.h"
#include "sim/drill/action.h"
#include "sim/workload/workload.h"

#include <math.h>

#define FILE_BYTES 1000
#define FILES_PER_SERVER 20 /* of each replication */
#define DISK_BYTES INT64_C(100000000000)
#define DURATION_NS (INT64_C(366) * 86400 * (int64_t)DFS_SECONDS)

/* Reads a second, and as many writes. They must meet a failed server within a fraction of a second. */
#define RATE_LEAST 20
#define RATE_MOST 200

/* Failures that are closer together belong to one outage. */
#define STREAK_GAP_NS (2 * DFS_SECONDS)

/* An outage of this part of a downtime has lasted throughout it. */
#define THROUGHOUT_SHARE 0.75

/* How one kind of request has fared. Times are the world's. */
struct service {
    dfs_duration_ns longest;
    dfs_time_ns streak_from;
    dfs_time_ns streak_to;
    dfs_time_ns failed_asked_at; /* the latest; 0: none has failed */
    uint64_t running;
    uint64_t succeeded;
};

struct probes {
    struct service reads;
    struct service writes;
};

static struct service *service_of(void *state, const struct sim_operation *operation)
{
    struct probes *probes = state;

    return operation->kind == SIM_OP_GET ? &probes->reads : &probes->writes;
}

static void on_asked(struct sim_run *run, void *state, const struct sim_operation *operation)
{
    (void)run;
    if (!operation->audit)
        service_of(state, operation)->running++;
}

static void on_answered(struct sim_run *run, void *state, const struct sim_operation *operation,
                        const struct dfs_client_result *result)
{
    struct service *service = service_of(state, operation);
    const dfs_time_ns now = sim_world_now(run->world);

    (void)result;
    if (operation->audit) /* a preloaded file */
        return;
    service->running--;
    service->longest = dfs_max(service->longest, now - operation->asked_at);
    if (operation->status == DFS_OK) {
        service->succeeded++;
        return;
    }
    if (service->failed_asked_at == 0 || operation->asked_at > service->streak_to + STREAK_GAP_NS)
        service->streak_from = operation->asked_at;
    service->streak_from = dfs_min(service->streak_from, operation->asked_at);
    service->streak_to = now;
    service->failed_asked_at = dfs_max(service->failed_asked_at, operation->asked_at);
    service->longest = dfs_max(service->longest, now - service->streak_from);
}

/* Reads and writes have a client each, or reads would queue behind stalled writes. */
static void add_mix(struct sim_scenario *scenario, enum sim_operation_kind kind, int64_t paths, uint64_t rate)
{
    struct sim_work *work = sim_scenario_work(scenario);

    work->is_mix = true;
    work->weights[kind] = 1;
    work->paths = paths;
    work->rate_millionths = (int64_t)rate * DFS_DECIMAL_ONE;
    work->size = (struct dfs_spread){.low = FILE_BYTES, .high = FILE_BYTES};
    work->clients.count = 0;
    sim_host_refs_add(&work->clients, SIM_HOST_CLIENT, kind == SIM_OP_PUT);
}

/* The same servers with empty disks, and a few files of each replication. Writes replace only the first group. */
static void scenario_make(const struct sim_drill_plan *plan, enum sim_drill_kind kind, struct sim_scenario *scenario)
{
    struct sim_cluster_words *cluster = &scenario->cluster;
    struct sim_holds_words *holds = &cluster->holds;

    sim_drill_scenario_copy(plan->real, scenario);
    const int64_t files = FILES_PER_SERVER * cluster->data;
    const uint64_t rate =
        kind == SIM_DRILL_RESTART ? RATE_LEAST : dfs_min(dfs_max(2 * (uint64_t)cluster->data, RATE_LEAST), RATE_MOST);

    scenario->duration_ns = DURATION_NS;
    cluster->scale = 1;
    cluster->capacity_bytes = DISK_BYTES;
    for (size_t i = 0; i < cluster->owns_count; i++) {
        cluster->owns[i].capacity_seen = cluster->owns[i].stored_seen = false;
        cluster->owns[i].other_bytes = 0;
    }
    *holds = (struct sim_holds_words){.groups_count = 1};
    holds->groups[0] = (struct sim_holds_group){.files = files, .file_bytes = FILE_BYTES};
    if (cluster->replication > cluster->data)
        holds->groups[0].replication = cluster->data;
    for (int64_t level = 0; level <= DFS_REPLICAS_MAX; level++) {
        if (plan->sample.levels[level].blocks > 0)
            holds->groups[holds->groups_count++] =
                (struct sim_holds_group){.files = files,
                                         .file_bytes = FILE_BYTES,
                                         .replication = level == SIM_LEVEL_CODED ? DFS_SHARDS_PARITY + 1 : level,
                                         .coded = level == SIM_LEVEL_CODED};
    }
    add_mix(scenario, SIM_OP_GET, files * (int64_t)holds->groups_count, rate);
    add_mix(scenario, SIM_OP_PUT, files, rate);
}

/* An outage is endless if requests that began after `recovered_by` still fail, or any is never answered. */
static struct sim_drill_outage outage_of(const struct service *service, dfs_time_ns recovered_by)
{
    return (struct sim_drill_outage){.seconds = (double)service->longest / 1e9,
                                     .is_endless = service->running > 0 || service->failed_asked_at >= recovered_by};
}

/* One outage may span the restarts of several servers. */
static void add_skipped(struct sim_drill_outage *outage, dfs_duration_ns simulated_ns, dfs_duration_ns real_ns)
{
    if (real_ns == simulated_ns)
        return;
    const double downtimes = floor(outage->seconds * 1e9 / (double)simulated_ns + 1 - THROUGHOUT_SHARE);

    outage->seconds += downtimes * (double)(real_ns - simulated_ns) / 1e9;
}

static bool is_healthy(const struct service *service)
{
    return service->succeeded > 0 && service->failed_asked_at == 0;
}

static bool measure(const struct sim_drill_plan *plan, enum sim_drill_kind kind, struct sim_action *action,
                    struct probes *probes, struct sim_drill_result *result)
{
    struct sim_world *world = action->run->world;
    const dfs_duration_ns patience = sim_action_patience(&plan->real->cluster.settings);
    const bool has_few_servers = plan->real->cluster.replication > plan->real->cluster.data;

    if (!is_healthy(&probes->reads) || (!is_healthy(&probes->writes) && !has_few_servers)) {
        dfs_why_set(&result->why, "clients failed before the drill began; check the scenario with dfs-sim run");
        return false;
    }
    probes->reads.longest = probes->writes.longest = 0;
    /* By then every timeout has expired, so a longer downtime changes only an outage that lasts throughout. */
    action->down_ns = dfs_min(action->down_ns, patience);
    sim_action_begin(action, kind, &result->target);
    while (!sim_action_advance(action) && sim_world_now(world) - action->since < patience + action->down_ns) {
        if (!sim_action_wait(action, SIM_ACTION_STEP_NS, &result->why))
            return false;
        plan->options.progress("outage", (double)action->turn / action->turns_count);
    }
    const dfs_time_ns recovered_by = sim_world_now(world) + patience / 4 * 3;

    if (!sim_action_wait(action, patience, &result->why))
        return false;
    sim_workload_stop(action->run->workload);
    if (!sim_action_wait(action, patience, &result->why))
        return false;
    result->is_repaired = result->is_repaired && action->turn == action->turns_count;
    result->reads = outage_of(&probes->reads, recovered_by);
    result->writes = outage_of(&probes->writes, recovered_by);
    if (kind == SIM_DRILL_RESTART) {
        add_skipped(&result->reads, action->down_ns, plan->options.restart_ns);
        add_skipped(&result->writes, action->down_ns, plan->options.restart_ns);
    }
    return true;
}

bool sim_drill_outage(const struct sim_drill_plan *plan, enum sim_drill_kind kind, struct sim_drill_result *result)
{
    static const struct sim_hooks hooks = {.asked = on_asked, .answered = on_answered};
    struct probes probes = {.reads.running = 0};
    struct sim_scenario scenario;
    struct sim_action action;

    /* With no data server left, simulating the clients' retries would take minutes and show nothing. */
    if (kind != SIM_DRILL_DRAIN && result->fullest.text[0] == '\0') {
        result->reads.is_endless = result->writes.is_endless = true;
        return true;
    }
    plan->options.progress("outage", 0);
    scenario_make(plan, kind, &scenario);
    const bool is_measured = sim_action_open(&action, &scenario, &plan->options, &hooks, &probes, &result->why) &&
                             measure(plan, kind, &action, &probes, result);

    sim_action_close(&action);
    sim_scenario_close(&scenario);
    return is_measured;
}
