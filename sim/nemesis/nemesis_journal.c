/* Faults of the journal that several metadata servers share. */
#include "sim/nemesis/nemesis_internal.h"

#include "core/base/assert.h"

static struct sim_log *log_of(const struct sim_injection *injection)
{
    return injection->plan->nemesis->run->cluster->log;
}

static void snapshot_now(void *arg, struct sim_world *world)
{
    struct sim_planned *plan = arg;

    (void)world;
    plan->snapshot = sim_log_snapshot_take(plan->nemesis->run->cluster->log);
}

void sim_nemesis_snapshots(struct sim_nemesis *nemesis)
{
    struct sim_run *run = nemesis->run;

    for (size_t i = 0; i < nemesis->planned_count; i++) {
        struct sim_planned *plan = &nemesis->planned[i];

        if (plan->fault->kind == SIM_FAULT_JOURNAL &&
            (plan->fault->journal == SIM_JOURNAL_PUT_BACK || plan->fault->taken_seen))
            sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)plan->fault->taken_ns), snapshot_now, plan);
    }
}

/* Metadata has forgotten what it has answered since the snapshot. */
static void put_back(struct sim_injection *injection)
{
    struct sim_nemesis *nemesis = injection->plan->nemesis;

    if (injection->plan->snapshot == NULL)
        return; /* it is triggered, and came before the time of the snapshot */
    sim_log_snapshot_put_back(log_of(injection), injection->plan->snapshot);
    nemesis->outdated_until = DFS_NEVER;
    sim_injection_effect(injection, sim_log_place(log_of(injection)));
}

/* The recovery must return everything, so no checker is told that metadata may have forgotten something. */
static void lose(struct sim_injection *injection)
{
    sim_log_snapshot_put_back(log_of(injection), injection->plan->snapshot);
    sim_injection_effect(injection, sim_log_place(log_of(injection)));
}

static void rule_add(struct sim_injection *injection, const struct sim_host *host)
{
    static const enum sim_log_fault faults[] = {[SIM_JOURNAL_LOST_OPERATIONS] = SIM_LOG_LOST_THERE,
                                                [SIM_JOURNAL_LOST_ANSWERS] = SIM_LOG_LOST_BACK,
                                                [SIM_JOURNAL_LATE_OPERATIONS] = SIM_LOG_LATE,
                                                [SIM_JOURNAL_REPEATED_APPENDS] = SIM_LOG_TWICE};
    const struct sim_fault *fault = injection->fault;
    const struct sim_log_rule rule = {
        .fault = faults[fault->journal],
        .verb = fault->journal == SIM_JOURNAL_REPEATED_APPENDS ? DFS_LOG_APPEND
                : fault->log_operation == 0                    ? DFS_LOG_VERB_COUNT
                                                               : (enum dfs_log_verb)(fault->log_operation - 1),
        .host = host,
        .ppb = (uint32_t)fault->ppb,
        .count = (uint64_t)fault->count,
    };

    DFS_ASSERT(injection->log_rules_count < SIM_METADATA_MAX);
    injection->log_rules[injection->log_rules_count++] = sim_log_rule_add(log_of(injection), &rule);
}

static void rule_of(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    (void)number;
    rule_add(injection, host);
}

/* Whether another fault of this kind is in force. */
static bool is_still(const struct sim_injection *injection)
{
    dfs_list_each(at, &injection->plan->nemesis->injections)
    {
        const struct sim_injection *other = dfs_container_of_const(at, struct sim_injection, link);

        if (other != injection && !other->undone && other->fault->kind == SIM_FAULT_JOURNAL &&
            other->fault->journal == injection->fault->journal)
            return true;
    }
    return false;
}

void sim_injection_journal(struct sim_injection *injection)
{
    const struct sim_fault *fault = injection->fault;

    if (fault->journal == SIM_JOURNAL_PUT_BACK) {
        put_back(injection);
        return;
    }
    sim_injection_touch(injection, sim_host_journal(sim_scenario_hosts(injection->plan->nemesis->run->scenario)));
    if (fault->journal == SIM_JOURNAL_RECOVERED) {
        lose(injection);
    } else if (fault->journal == SIM_JOURNAL_NO_MAJORITY || fault->journal == SIM_JOURNAL_FULL) {
        if (fault->journal == SIM_JOURNAL_FULL)
            sim_log_full(log_of(injection), true);
        else
            sim_log_majority(log_of(injection), false);
        sim_injection_effect(injection, sim_log_place(log_of(injection)));
    } else if (fault->ppb_seen && fault->ppb == 0) {
        return; /* a probability of 0 hits no operation */
    } else if (fault->hosts.count == 0) {
        rule_add(injection, NULL);
    } else {
        sim_injection_each_host(injection, &fault->hosts, rule_of);
    }
}

void sim_injection_journal_end(struct sim_injection *injection)
{
    struct sim_log *log = log_of(injection);

    if (injection->fault->journal == SIM_JOURNAL_NO_MAJORITY)
        sim_log_majority(log, !is_still(injection));
    else if (injection->fault->journal == SIM_JOURNAL_FULL)
        sim_log_full(log, is_still(injection));
    if (injection->fault->journal == SIM_JOURNAL_RECOVERED) {
        sim_log_remove_absent(log);
        sim_nemesis_recover(injection->plan->nemesis);
    }
    for (uint32_t i = 0; i < injection->log_rules_count; i++) {
        const uint64_t hits = sim_log_rule_remove(log, injection->log_rules[i]);

        injection->plan->effect += hits;
        injection->effect += hits;
    }
    injection->log_rules_count = 0;
}

uint64_t sim_injection_journal_hits(const struct sim_injection *injection)
{
    uint64_t hits = 0;

    for (uint32_t i = 0; i < injection->log_rules_count; i++)
        hits += sim_log_rule_hits(log_of(injection), injection->log_rules[i]);
    return hits;
}
