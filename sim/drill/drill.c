#include "sim/drill/drill.h"

#include "sim/drill/outage.h"
#include "sim/drill/repair.h"
#include "sim/job/process.h"

#include <stdio.h>
#include <sys/mman.h>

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

bool sim_drill_plan_open(struct sim_drill_plan *plan, struct sim_scenario *scenario,
                         const struct sim_drill_options *options, struct dfs_why *ret_why)
{
    struct dfs_settings *settings = &plan->sampled.cluster.settings;

    if (scenario->cluster.clients == 1)
        add_second_client(scenario);
    plan->real = scenario;
    plan->options = *options;
    sim_drill_scenario_copy(scenario, &plan->sampled);
    if (!sim_sample_make(&plan->sampled, options->sample_blocks, &plan->sample, ret_why))
        return false;
    /* Otherwise these waits would throttle most of a sample's repair, but only the start of the real one. */
    settings->repair_grace_ns = (int64_t)((double)settings->repair_grace_ns / plan->sample.stretch);
    settings->brake_release_intervals = (int64_t)((double)settings->brake_release_intervals / plan->sample.stretch);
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
    result->reads.is_endless |= result->lost_bytes > 0;
    if (result->problems == 0 && (!result->is_repaired || result->reads.is_endless || result->writes.is_endless))
        result->problems = 1u << SIM_PROBLEM_STALLED;
    result->is_judged = true;
    return 0;
}

void sim_drill_run(const struct sim_drill_plan *plan, enum sim_drill_kind kind, struct sim_drill_result *ret_result)
{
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
