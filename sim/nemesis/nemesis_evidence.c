/* How much of each written fault has happened, and why not more. */
#include "sim/nemesis/nemesis_internal.h"

#include <stdio.h>
#include <string.h>

/* Why a fault of each kind had no effect. */
static const char *const nothing[SIM_FAULT_COUNT] = {
    [SIM_FAULT_CRASH] = "the host was already down",
    [SIM_FAULT_RESTART] = "the host was already running",
    [SIM_FAULT_PAUSE] = "the host was already down",
    [SIM_FAULT_LEAVE] = "the host was already down",
    [SIM_FAULT_REPLACE_MOUNT] = "the client had no running mount, or the run ended first",
    [SIM_FAULT_CLONE_MOUNT] = "the client had no mount with a session",
    [SIM_FAULT_PROMOTE] = "the host was down",
    [SIM_FAULT_SET] = "the command did not succeed",
    [SIM_FAULT_STORAGE] = "the command did not succeed",
    [SIM_FAULT_REPLICATION] = "the command did not succeed",
    [SIM_FAULT_QUOTA] = "the command did not succeed",
    [SIM_FAULT_HAND_OVER] = "the command did not succeed",
    [SIM_FAULT_CONTROL_HOSTS] = "the command did not succeed",
    [SIM_FAULT_PARTITION] = "no message was sent between the partitioned groups",
    [SIM_FAULT_DROP] = "no message matched the fault",
    [SIM_FAULT_DUPLICATE] = "no datagram matched the fault",
    [SIM_FAULT_DELAY] = "no message matched the fault",
    [SIM_FAULT_CORRUPT] = "no message matched the fault",
    [SIM_FAULT_RESET] = "no connection was open between these hosts",
    [SIM_FAULT_STALL] = "no connection was open between these hosts",
    [SIM_FAULT_HALF_OPEN] = "no connection was open between these hosts",
    [SIM_FAULT_BIT_ROT] = "no data was stored on the host",
    [SIM_FAULT_DISK_ERROR] = "no disk operation matched the fault",
    [SIM_FAULT_DISK_STALE] = "the disk was not read",
    [SIM_FAULT_DISK_MISDIRECT] = "the disk was not read",
    [SIM_FAULT_SYNC_ERROR] = "the disk was not synced",
    [SIM_FAULT_FORGE] = "no matching datagram had been sent",
    [SIM_FAULT_REPLAY] = "no matching datagram had been sent",
    [SIM_FAULT_START_ON] = "no snapshot of the host's disk had been taken yet",
    [SIM_FAULT_JOURNAL] = "no journal operation matched the fault, or there was no journal snapshot to restore",
};

static bool was_triggered(const struct sim_planned *plan)
{
    return plan->trigger_seen > 0 && plan->trigger_seen >= (uint64_t)plan->fault->on.nth;
}

static bool is_after_job(const struct sim_planned *plan)
{
    if (!plan->nemesis->has_job_ended || plan->fired)
        return false;
    if (plan->fault->triggered)
        return was_triggered(plan);
    return plan->fault->kind != SIM_FAULT_RANDOM || (plan->asked > 0 && plan->passed_over == 0);
}

static void explain_trigger(const struct sim_planned *plan, struct dfs_why *ret_why)
{
    const struct sim_trigger *on = &plan->fault->on;
    char which[3 * SIM_STATE_NAME_BYTES + 16] = "";

    if (was_triggered(plan)) {
        dfs_why_set(ret_why, "was triggered, but \"after\" delays it beyond \"duration\"");
        return;
    }
    if (on->event == SIM_EVENT_TRANSITION)
        (void)snprintf(which, sizeof which, " of %s%s%s%s%s", on->machine, on->leaves[0] != '\0' ? " from " : "",
                       on->leaves, on->enters[0] != '\0' ? " to " : "", on->enters);
    if (on->event == SIM_EVENT_MARK)
        (void)snprintf(which, sizeof which, " %s", on->mark);
    dfs_why_set(ret_why, "was never triggered: %s%s occurred %llu time%s", sim_event_name(on->event), which,
                (unsigned long long)plan->trigger_seen, plan->trigger_seen == 1 ? "" : "s");
}

static void explain_nothing(const struct sim_planned *plan, struct dfs_why *ret_why)
{
    const struct sim_fault *fault = plan->fault;
    const double duration_s = (double)plan->nemesis->run->scenario->duration_ns / 1e9;
    const char *cause = plan->error.text[0] != '\0' ? plan->error.text : nothing[fault->kind];

    if (is_after_job(plan))
        dfs_why_set(ret_why,
                    "never took effect: the job ended first, at %.3f s; start faults with \"on\": {\"event\": "
                    "\"call\"}, or use --pace real if the job computes or sleeps",
                    duration_s);
    else if (fault->triggered && !plan->fired)
        explain_trigger(plan, ret_why);
    else if (fault->kind == SIM_FAULT_RANDOM && plan->passed_over > 0)
        dfs_why_set(ret_why,
                    "never took effect: all %llu generated faults were skipped, because no host was eligible or the "
                    "faults could have destroyed a block's last replica",
                    (unsigned long long)plan->passed_over);
    else if (fault->kind == SIM_FAULT_RANDOM && !plan->fired)
        dfs_why_set(ret_why, "never took effect: the time between \"from\" and \"to\" is too short to generate any "
                             "fault at this \"rate\"");
    else if (!plan->fired && fault->at_ns >= plan->nemesis->run->scenario->duration_ns)
        dfs_why_set(ret_why, "never took effect: it is due at %.3f s, but \"duration\" is %.3f s",
                    (double)fault->at_ns / 1e9, duration_s);
    else
        dfs_why_set(ret_why, "never took effect%s%s", cause != NULL ? ": " : "", cause != NULL ? cause : "");
}

static bool names_nobody(const struct sim_planned *plan, struct dfs_why *ret_why)
{
    char role[SIM_HOST_NAME_BYTES];

    if (plan->vacant.kind != SIM_HOST_NOBODY)
        return false;
    sim_host_ref_print(plan->vacant, role);
    dfs_why_set(ret_why, "names the role \"%s\", which no server had then; choose another time, or name a host", role);
    return true;
}

static bool is_within(const char *path, const char *directory)
{
    const size_t bytes = strlen(directory);

    return strncmp(path, directory, bytes) == 0 && (path[bytes] == '/' || path[bytes] == '\0');
}

/* Programs such as `untar` write below the path that the ledger has for them. */
static bool limits_nothing(const struct sim_planned *plan, struct dfs_why *ret_why)
{
    const struct sim_run *run = plan->nemesis->run;
    const struct sim_quota *quota = &plan->fault->quota;

    if (plan->fault->kind != SIM_FAULT_QUOTA || sim_scenario_is_generated(run->scenario))
        return false;
    bool is_used = strcmp(quota->account, "admin") == 0 || run->s3 != NULL;

    for (uint32_t i = 0; i < run->cluster->options.clients; i++)
        is_used |= strcmp(quota->account, sim_host_name(run->cluster->clients[i].host)) == 0;
    for (size_t i = 0; i < run->ledger.paths_count && quota->directory[0] != '\0'; i++) {
        const char *path = run->ledger.paths[i]->name;

        is_used |= is_within(path, quota->directory) || is_within(quota->directory, path);
    }
    dfs_why_set(ret_why, "limits nothing: no client uses this %s", quota->account[0] != '\0' ? "account" : "directory");
    return !is_used;
}

static bool was_idle(const struct sim_planned *plan, struct dfs_why *ret_why)
{
    const char *words = sim_scenario_is_generated(plan->nemesis->run->scenario) ? NULL : sim_planned_idle_words(plan);

    if (words != NULL)
        dfs_why_set(ret_why, "never took effect: %s", words);
    return words != NULL;
}

/* The last of several repetitions may be cut, and so may a fault that ends after some messages anyway. A job ends the
 * workload itself, and reports the faults that it has missed. */
static bool is_cut(const struct sim_planned *plan, struct dfs_why *ret_why)
{
    const struct sim_fault *fault = plan->fault;
    const dfs_time_ns end = (dfs_time_ns)plan->nemesis->run->scenario->duration_ns;
    const bool may_be_cut = fault->every || fault->count > 0 || fault->nth > 0 || plan->nemesis->has_job_ended;

    if (may_be_cut || fault->for_ns == 0 || plan->last_start + (dfs_duration_ns)fault->for_ns <= end)
        return false;
    dfs_why_set(ret_why, "lasted %.3f s instead of %.3f s; use a longer \"duration\"",
                (double)(end - dfs_time_min(plan->last_start, end)) / 1e9, (double)fault->for_ns / 1e9);
    return true;
}

/* A fault whose turns were cut has not done what it is for, which is to affect every host. */
static void add_fault(struct sim_nemesis *nemesis, const struct sim_planned *first)
{
    const struct sim_planned *end = nemesis->planned + nemesis->planned_count;
    struct sim_evidence evidence = {SIM_OF_FAULT, sim_fault_name(first->fault->kind), first->fault->line, .asked = 0};
    struct dfs_why why = {.text = ""};
    const struct sim_scenario *scenario = nemesis->run->scenario;
    bool is_void = false;

    for (const struct sim_planned *plan = first; plan < end && (plan == first || plan->fault->is_again); plan++) {
        evidence.asked++;
        evidence.done += plan->effect > 0 && plan->vacant.kind != SIM_HOST_NOBODY;
        is_void = is_void || sim_planned_turns_are_cut(plan, &why);
    }
    if (evidence.done == 0) {
        if (!names_nobody(first, &why))
            explain_nothing(first, &why);
    } else if (is_void || limits_nothing(first, &why) || was_idle(first, &why)) {
        evidence.done = 0;
    } else if (first->fault->kind != SIM_FAULT_RANDOM && is_cut(first, &why)) {
        evidence.gap = "fault_length";
        if (!sim_scenario_is_generated(scenario))
            evidence.done = 0;
    }
    sim_evidence_add(nemesis->run, evidence, "fault %zu (line %u, %s) %s", sim_fault_number(scenario, first->index),
                     evidence.line, evidence.name, why.text);
}

void sim_nemesis_evidence(struct sim_nemesis *nemesis)
{
    dfs_list_each(at, &nemesis->injections)
    {
        struct sim_injection *injection = dfs_container_of(at, struct sim_injection, link);

        injection->plan->effect += sim_injection_hits(injection); /* of faults that are still in force at the end */
        injection->plan->last_start = injection->at;
    }
    for (const struct sim_planned *plan = nemesis->planned; plan < nemesis->planned + nemesis->planned_count; plan++) {
        if (plan->fault->line > 0 && !plan->fault->is_again)
            add_fault(nemesis, plan);
    }
}
