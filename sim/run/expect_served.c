/* Follows a run's operations for the expectation `operations`, and counts the failures that no expectation covers. */
#include "sim/run/expect_internal.h"

#include "core/base/mem.h"
#include "sim/nemesis/bound.h"
#include "sim/nemesis/nemesis.h"

#include <string.h>

void sim_served_on_asked(struct sim_expects *expects, const struct sim_operation *operation)
{
    const struct sim_run *run = expects->run;

    for (size_t i = 0; i < expects->count; i++) {
        struct expect_state *state = &expects->states[i];

        if (!sim_expect_is_about(state->expect, operation, sim_run_time(run)))
            continue;
        if (state->service.running == 0) {
            state->attempts = dfs_grow_array(state->attempts, state->attempts_count, sizeof *state->attempts);
            state->attempts[state->attempts_count++] = (struct period){sim_run_time(run), DFS_NEVER, false};
        }
        sim_service_asked(&state->service, sim_run_time(run));
    }
}

static bool names_step(const struct sim_scenario *scenario, const struct sim_expect *expect,
                       const struct sim_operation *operation)
{
    return expect->kind == SIM_EXPECT_OPERATION && operation->step < scenario->works_count &&
           strcmp(scenario->works[operation->step].id, expect->id) == 0;
}

static unsigned needs_of(enum sim_operation_kind kind)
{
    if (kind == SIM_OP_LOGIN)
        return SIM_NEEDS_LOGIN;
    if (kind == SIM_OP_GET || kind == SIM_OP_RANGE_GET)
        return SIM_NEEDS_READ;
    if (kind == SIM_OP_PUT)
        return SIM_NEEDS_WRITE;
    return SIM_NEEDS_READ | SIM_NEEDS_WRITE | SIM_NEEDS_LEASE;
}

static dfs_duration_ns limit_of(const struct sim_run *run, const struct sim_expect *expect,
                                const struct sim_operation *operation)
{
    if (!expect->in_time)
        return sim_expect_within(expect);
    const uint64_t bytes = operation->size_bytes * (uint64_t)run->scenario->cluster.scale;

    return dfs_time_min(sim_expect_within(expect),
                        sim_bound(run, needs_of(operation->kind), bytes, operation->asked_at));
}

void sim_served_on_answered(struct sim_expects *expects, const struct sim_operation *operation)
{
    const struct sim_run *run = expects->run;
    const enum sim_outcome outcome = sim_operation_outcome(operation);
    /* In a storm of the swarm, any operation may fail. */
    const bool is_drawn = run->scenario->works_count > 0 && run->scenario->works[0].line == 0;
    bool is_covered = operation->is_expected;

    for (size_t i = 0; i < expects->count; i++) {
        struct expect_state *state = &expects->states[i];

        is_covered |= names_step(run->scenario, state->expect, operation);
        if (!sim_expect_is_about(state->expect, operation, operation->asked_at - run->zero))
            continue;
        struct period *attempt = &state->attempts[state->attempts_count - 1];

        is_covered = true;
        sim_service_answered(&state->service, operation, limit_of(run, state->expect, operation), sim_run_time(run));
        attempt->is_counted |= outcome != SIM_OUTCOME_REFUSED;
        if (state->service.running > 0)
            continue;
        attempt->to = sim_run_time(run);
        state->attempts_count -= !attempt->is_counted;
    }
    if (is_covered || outcome != SIM_OUTCOME_FAILURE || is_drawn)
        return;
    if (sim_operation_is_s3(operation->kind))
        expects->s3_failures++;
    else if (expects->failures++ == 0)
        expects->failed_kind = operation->kind;
}

/* A fault without "for" lasts until the end of the workload, or until its hosts are restarted. */
static dfs_time_ns fault_end(const struct sim_scenario *scenario, const struct sim_begun_fault *begun)
{
    dfs_time_ns end = begun->fault->for_ns > 0 ? begun->at + (dfs_duration_ns)begun->fault->for_ns : DFS_NEVER;
    struct sim_host_set hosts = {{0}};

    sim_host_refs_expand(&begun->fault->hosts, sim_scenario_hosts(scenario), &hosts);
    for (size_t i = 0;
         i < scenario->faults_count && (begun->fault->kind == SIM_FAULT_CRASH || begun->fault->kind == SIM_FAULT_LEAVE);
         i++) {
        const struct sim_fault *other = &scenario->faults[i];
        struct sim_host_set restarted = {{0}};

        if (other->kind != SIM_FAULT_RESTART || other->triggered || (dfs_time_ns)other->at_ns <= begun->at)
            continue;
        sim_host_refs_expand(&other->hosts, sim_scenario_hosts(scenario), &restarted);
        for (uint32_t k = 0; k < sim_hosts_count(sim_scenario_hosts(scenario)); k++) {
            if (sim_host_set_has(&hosts, k) && sim_host_set_has(&restarted, k))
                end = dfs_time_min(end, (dfs_time_ns)other->at_ns);
        }
    }
    return dfs_time_min(end, (dfs_time_ns)scenario->duration_ns);
}

/* A fault that removes the leader must be met before the next one serves. DFS_NEVER: it has removed none. */
static dfs_time_ns failover_end(const struct sim_run *run, const struct sim_begun_fault *begun)
{
    struct sim_host_set named = {{0}};
    size_t term = 0;

    sim_host_refs_expand(&begun->fault->hosts, sim_scenario_hosts(run->scenario), &named);
    for (uint32_t i = 0; i < begun->fault->groups_count; i++)
        sim_host_refs_expand(&begun->fault->groups[i], sim_scenario_hosts(run->scenario), &named);
    while (term < run->terms_count && run->terms[term].to < begun->at)
        term++;
    if (term + 1 >= run->terms_count || !sim_host_set_has(&named, sim_host_index(run->terms[term].host)))
        return DFS_NEVER;
    return run->terms[term + 1].from;
}

/* A fault that is no longer than the allowed gap needs no attempt. */
static void note_untried(void *arg, const struct sim_begun_fault *begun)
{
    struct expect_state *state = arg;
    const struct sim_expect *expect = state->expect;
    struct sim_run *run = state->expects->run;
    const dfs_time_ns from = dfs_time_max(begun->at, (dfs_time_ns)expect->from_ns);
    const dfs_time_ns end = dfs_time_min(fault_end(run->scenario, begun), failover_end(run, begun));
    const dfs_time_ns to = dfs_time_min(end, (dfs_time_ns)expect->to_ns);
    size_t next = 0;

    while (next < state->attempts_count && state->attempts[next].to < from)
        next++;
    const bool is_tried = next < state->attempts_count && state->attempts[next].from <= to;
    const bool is_trouble = sim_fault_is_trouble(begun->fault->kind);

    state->expects->has_tried_fault |= is_tried && is_trouble && to >= from;
    if (is_tried || to <= from + (dfs_duration_ns)expect->longest_gap_ns)
        return;
    sim_expect_note_gap(
        state, "availability",
        "no %s that could succeed was attempted during fault %zu (%s) from %.3f s to %.3f s; extend the workload, or "
        "narrow the expectation on line %u with \"from\" and \"to\"",
        sim_operation_noun((unsigned)expect->operations), sim_fault_number(run->scenario, begun->index),
        sim_fault_name(begun->fault->kind), (double)from / 1e9, (double)to / 1e9, expect->line);
    if (is_trouble && expect->line > 0 && state->expects->untried == NULL)
        state->expects->untried = state;
}

void sim_served_judge_faults(struct sim_expects *expects)
{
    if (expects->untried == NULL || expects->has_tried_fault || sim_scenario_is_generated(expects->run->scenario))
        return;
    SIM_NOTHING(expects->run, SIM_OF_EXPECTATION, "operations", "%s", expects->untried->gap_words);
}

void sim_served_decide(struct expect_state *state)
{
    const struct sim_expect *expect = state->expect;
    struct sim_run *run = state->expects->run;
    const dfs_time_ns end = dfs_time_min((dfs_time_ns)expect->to_ns, (dfs_time_ns)run->scenario->duration_ns);
    const bool is_gap_open = expect->longest_gap_seen && state->service.has_failed &&
                             state->service.since + (dfs_duration_ns)expect->longest_gap_ns < end;

    sim_service_end(&state->service, sim_run_time(run));
    state->ok = sim_expect_served(state->expect, &state->service, state->message, sizeof state->message);
    state->at = state->ok ? sim_run_time(run) : sim_expect_unserved_at(state->expect, &state->service);
    if (state->ok && is_gap_open)
        sim_expect_note_gap(state, "availability",
                            "the last %s failed, so the length of that outage is unknown; extend the workload",
                            sim_operation_noun((unsigned)expect->operations));
    if (state->ok && (expect->longest_gap_seen || expect->succeed_ppb > 0))
        sim_nemesis_each(run->nemesis, note_untried, state);
    else /* it has failed, or it is there because operations fail */
        state->expects->has_tried_fault |= state->service.asked > state->service.succeeded;
}
