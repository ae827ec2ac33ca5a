#include "sim/drill/drill.h"

#include "core/base/minmax.h"
#include "core/conf/units.h"
#include "sim/drill/action.h"
#include "sim/drill/outage.h"
#include "sim/drill/repair.h"
#include "sim/job/process.h"

#include <math.h>
#include <stdio.h>
#include <sys/mman.h>

/* Waiting costs CPU time, for heartbeats and for the requests that measure an outage. */
#define PATIENCE_MAX_NS (600 * DFS_SECONDS)
#define RESTART_HEARTBEATS_MAX 2e6
#define SAFE_MODE_INTERVALS_MAX 300

static const struct {
    const char *name;
    const char *title;
} kinds[SIM_DRILL_KINDS] = {
    [SIM_DRILL_DISK] = {"disk", "lose a disk"},      [SIM_DRILL_HOST] = {"host", "lose a host"},
    [SIM_DRILL_ZONE] = {"zone", "lose a zone"},      [SIM_DRILL_LEADER] = {"leader", "lose the leader"},
    [SIM_DRILL_DRAIN] = {"drain", "drain a server"}, [SIM_DRILL_RESTART] = {"restart", "restart in turn"},
};

const char *sim_drill_name(enum sim_drill_kind kind)
{
    return kinds[kind].name;
}

const char *sim_drill_title(enum sim_drill_kind kind)
{
    return kinds[kind].title;
}

void sim_drill_scenario_copy(const struct sim_scenario *scenario, struct sim_scenario *ret_copy)
{
    *ret_copy = *scenario;
    sim_scenario_part_cluster(ret_copy);
    ret_copy->works = NULL;
    ret_copy->faults = NULL;
    ret_copy->expects = NULL;
    ret_copy->works_count = ret_copy->faults_count = ret_copy->expects_count = 0;
    ret_copy->admin = (struct sim_operator_words){.shutdown = false};
    ret_copy->s3.gateways = 0;
    ret_copy->trees.runs = 0;
    ret_copy->mirror.interval_ns = 0;
    ret_copy->script[0] = '\0';
    ret_copy->cluster.mounts = 0;
    ret_copy->cluster.libdfs = false;
}

static void add_second_client(struct sim_scenario *scenario)
{
    struct sim_cluster_words *cluster = &scenario->cluster;

    cluster->clients = 2;
    if (cluster->zone_of != NULL)
        cluster->zone_of[sim_host_place(sim_scenario_hosts(scenario), 3 + (uint32_t)cluster->data)] = SIM_ZONE_NONE;
}

/* A real cluster that has lost servers stores as many replicas as it can. Returns the highest replication before. */
static uint32_t limit_replication(struct sim_scenario *scenario)
{
    struct sim_cluster_words *cluster = &scenario->cluster;
    struct sim_holds_words *holds = &cluster->holds;
    uint32_t highest = (uint32_t)cluster->replication;

    if (holds->groups_count == 0 && sim_holds_plans(scenario) > 0 && cluster->replication > cluster->data) {
        const struct sim_holds_group group = {.files = (int64_t)sim_holds_plan(scenario, 0).files,
                                              .file_bytes = holds->file_bytes,
                                              .block_bytes = holds->block_bytes};

        *holds = (struct sim_holds_words){.groups = {group}, .groups_count = 1};
    }
    for (size_t i = 0; i < holds->groups_count; i++) {
        const uint32_t replication = sim_holds_plan(scenario, i).replication;

        highest = (uint32_t)dfs_max(highest, replication);
        if (replication > cluster->data)
            holds->groups[i].replication = cluster->data;
    }
    return highest;
}

static bool waits_are_bounded(const struct sim_cluster_words *cluster, uint64_t restart_ns, struct dfs_why *ret_why)
{
    const double servers = (double)(cluster->data + cluster->metadata + cluster->auth);
    const double most_s =
        RESTART_HEARTBEATS_MAX / (servers * servers) * (double)cluster->settings.heartbeat_interval_ns / 1e9;
    const int64_t most_ns = (int64_t)fmin(most_s, 1e6) * (int64_t)DFS_SECONDS;

    if (sim_action_patience(&cluster->settings) > PATIENCE_MAX_NS) {
        dfs_why_set(ret_why, "the timeouts are too long to simulate: 2 x request_timeout + 4 x lead_timeout + "
                             "(20 + warmup) x heartbeat_interval must be at most 10m");
        return false;
    }
    if (restart_ns > SIM_DRILL_RESTART_DEFAULT_NS && restart_ns > (uint64_t)most_ns) {
        dfs_why_set(ret_why, "--restart: must be at most %s for so many servers",
                    dfs_duration_text((int64_t)dfs_max((uint64_t)most_ns, SIM_DRILL_RESTART_DEFAULT_NS)).text);
        return false;
    }
    return true;
}

bool sim_drill_plan_open(struct sim_drill_plan *plan, struct sim_scenario *scenario,
                         const struct sim_drill_options *options, struct dfs_why *ret_why)
{
    struct dfs_settings *settings = &plan->sampled.cluster.settings;

    if (scenario->cluster.clients == 1)
        add_second_client(scenario);
    plan->replication = limit_replication(scenario);
    plan->real = scenario;
    plan->options = *options;
    sim_drill_scenario_copy(scenario, &plan->sampled);
    if (!waits_are_bounded(&scenario->cluster, options->restart_ns, ret_why) ||
        !sim_sample_make(&plan->sampled, options->sample_blocks, &plan->sample, ret_why))
        return false;
    /* Otherwise these waits would throttle most of a sample's repair, but only the start of the real one. */
    settings->repair_grace_ns = (int64_t)((double)settings->repair_grace_ns / plan->sample.time_stretch);
    settings->brake_release_intervals =
        (int64_t)fmin((double)settings->brake_release_intervals / plan->sample.time_stretch, SAFE_MODE_INTERVALS_MAX);
    return true;
}

void sim_drill_plan_close(struct sim_drill_plan *plan)
{
    sim_scenario_close(&plan->sampled);
}

struct job {
    const struct sim_drill_plan *plan;
    enum sim_drill_kind kind;
    struct sim_drill_result *result; /* shared with the parent */
};

static int job_run(void *arg)
{
    const struct job *job = arg;
    struct sim_drill_result *result = job->result;

    if (!sim_drill_repair(job->plan, job->kind, result) || !sim_drill_outage(job->plan, job->kind, result))
        return 0;
    /* The cluster that measures the outage has empty disks, and may lack the few files that are lost. */
    result->writes.is_endless |= (result->problems & 1u << SIM_PROBLEM_NO_SPACE) != 0;
    result->reads.is_endless |= result->lost_bytes > 0 || (result->problems & 1u << SIM_PROBLEM_NEW_FILES) != 0;
    if (result->problems == 0 && (!result->is_repaired || result->reads.is_endless || result->writes.is_endless))
        result->problems = 1u << SIM_PROBLEM_STALLED;
    if (job->plan->options.max_outage_ns > 0 && !result->reads.is_endless && !result->writes.is_endless &&
        fmax(result->reads.seconds, result->writes.seconds) * 1e9 > (double)job->plan->options.max_outage_ns)
        result->problems |= 1u << SIM_PROBLEM_LONG_OUTAGE;
    result->is_judged = true;
    return 0;
}

void sim_drill_run(const struct sim_drill_plan *plan, enum sim_drill_kind kind, struct sim_drill_result *ret_result)
{
    if ((plan->options.skipped >> kind & 1u) != 0) {
        *ret_result = (struct sim_drill_result){.is_skipped = true, .why.text = "left out with --skip"};
        return;
    }
    void *shared = mmap(NULL, sizeof *ret_result, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct job job = {.plan = plan, .kind = kind, .result = shared};
    int status = 0;

    *ret_result = (struct sim_drill_result){.is_judged = false};
    (void)fflush(NULL);
    if (shared != MAP_FAILED && sim_process_call(job_run, &job, &status) && status == 0)
        *ret_result = *job.result;
    else
        dfs_why_set(&ret_result->why, "the simulation aborted, or the system refused to start another process");
    if (shared != MAP_FAILED)
        (void)munmap(shared, sizeof *ret_result);
}
