#include "sim/run/expect_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/run/audit_internal.h"
#include "sim/run/audit.h"
#include "sim/world/listen.h"
#include "sim/sync/mirror.h"
#include "sim/workload/workload.h"

#include <stdio.h>
#include <string.h>

/* Events ----------------------------------------------------------------------------------------------------------------- */

static bool in_window(const struct sim_expect *expect, dfs_time_ns at)
{
    return at >= (dfs_time_ns)expect->from_ns && at <= (dfs_time_ns)expect->to_ns;
}

static void on_member(struct expect_state *state, struct sim_host *host, dfs_time_ns at)
{
    const uint32_t number = host != NULL ? sim_run_host_number(state->expects->run, host) : UINT32_MAX;

    if (number == UINT32_MAX || !sim_host_set_has(&state->wanted, number))
        return;
    if (state->expect->kind == SIM_EXPECT_NEVER_EVICTED) {
        if (!state->broken)
            (void)snprintf(state->message, sizeof state->message, "%s was evicted", sim_host_name(host));
        state->broken = true;
        state->at = at < state->at ? at : state->at;
        return;
    }
    if (!in_window(state->expect, at))
        return;
    sim_host_set_remove(&state->wanted, number);
    state->at = at;
    state->ok = sim_host_set_count(&state->wanted) == 0;
}

static void on_joined(struct expect_state *state, struct sim_host *host)
{
    const uint32_t number = host != NULL ? sim_run_host_number(state->expects->run, host) : UINT32_MAX;

    if (number != UINT32_MAX)
        sim_host_set_add(&state->members, number);
}

/* At time 0 all servers that run are members. */
static void note_members(struct expect_state *state)
{
    const struct sim_cluster *cluster = state->expects->run->cluster;

    for (uint32_t i = 0; i < cluster->options.data; i++) {
        if (sim_host_is_up(cluster->data[i].host))
            sim_host_set_add(&state->members, 2 + i);
    }
}

static void note_count(struct expect_state *state, uint64_t count, dfs_time_ns at)
{
    if (count > (uint64_t)state->expect->at_most && state->exceeded_at == DFS_NEVER)
        state->exceeded_at = at;
}

void sim_expects_event(struct sim_expects *expects, enum sim_event event, struct sim_host *host)
{
    const dfs_time_ns at = sim_run_time(expects->run);

    for (size_t i = 0; i < expects->count; i++) {
        struct expect_state *state = &expects->states[i];

        switch (state->expect->kind) {
        case SIM_EXPECT_EVICTED:
        case SIM_EXPECT_NEVER_EVICTED:
            if (event == SIM_EVENT_EVICTED)
                on_member(state, host, at);
            else if (event == SIM_EVENT_JOINED)
                on_joined(state, host);
            break;
        case SIM_EXPECT_JOINED:
            if (event == SIM_EVENT_JOINED)
                on_member(state, host, at);
            break;
        case SIM_EXPECT_EVENT:
            if (event == state->expect->event && in_window(state->expect, at)) {
                state->count++;
                state->at = at;
                note_count(state, state->count, at);
            }
            break;
        case SIM_EXPECT_REPAIRS:
            note_count(state, expects->run->repair_copies, at);
            break;
        case SIM_EXPECT_REPLICATED:
        case SIM_EXPECT_BALANCED:
        case SIM_EXPECT_DRAINED:
        case SIM_EXPECT_CODED:
        case SIM_EXPECT_MIRROR_LAG:
        case SIM_EXPECT_REACHES:
        case SIM_EXPECT_VERIFIED:
        case SIM_EXPECT_READABLE:
        case SIM_EXPECT_OPERATION:
        case SIM_EXPECT_LOST:
        case SIM_EXPECT_OPERATIONS:
        case SIM_EXPECT_COUNT:
            break;
        }
    }
}

/* Whether the world counts these events. Messages and disk operations are too many to report each, so the world's count
 * is read when the window begins and ends. */
static bool is_counted_by_world(const struct sim_expect *expect)
{
    return expect->kind == SIM_EXPECT_EVENT &&
           (expect->event == SIM_EVENT_MESSAGE || expect->event == SIM_EVENT_DISK_OPERATION ||
            expect->event == SIM_EVENT_JOURNAL_OPERATION);
}

static uint64_t counted(const struct expect_state *state)
{
    const struct sim_counts *counts = sim_world_counts(state->expects->run->world);

    if (state->expect->event == SIM_EVENT_JOURNAL_OPERATION)
        return counts->log_operations;
    return state->expect->event == SIM_EVENT_MESSAGE ? counts->frames + counts->datagrams : counts->disk_operations;
}

static void count_begin(void *arg, struct sim_world *world)
{
    struct expect_state *state = arg;

    (void)world;
    state->counted_from = counted(state);
    state->is_counting = true;
}

static void count_end(void *arg, struct sim_world *world)
{
    struct expect_state *state = arg;

    (void)world;
    state->counted_to = counted(state);
    state->is_counted = true;
}

static void count_window(struct expect_state *state)
{
    struct sim_run *run = state->expects->run;

    if (state->expect->from_ns == 0)
        count_begin(state, run->world);
    else
        sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)state->expect->from_ns), count_begin, state);
    if (state->expect->to_seen)
        sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)state->expect->to_ns), count_end, state);
}

/* Deciding -------------------------------------------------------------------------------------------------------------------- */

static void name_wanted(const struct expect_state *state, const char *what, char *text, size_t room)
{
    const struct sim_run *run = state->expects->run;
    size_t at = 0;

    text[0] = '\0';
    for (uint32_t i = 0; i < sim_hosts_count(sim_scenario_hosts(run->scenario)) && at + 32 < room; i++) {
        if (sim_host_set_has(&state->wanted, i))
            at +=
                (size_t)snprintf(text + at, room - at, "%s%s", at > 0 ? ", " : "", sim_host_name(sim_run_host(run, i)));
    }
    (void)snprintf(text + at, room - at, " %s", what);
}

static void decide_operation(struct expect_state *state)
{
    const struct sim_run *run = state->expects->run;
    const struct sim_expect *expect = state->expect;
    const struct sim_operation *operation = NULL;

    for (size_t i = 0; i < run->scenario->works_count; i++) {
        if (strcmp(run->scenario->works[i].id, expect->id) == 0)
            operation = sim_workload_step(run->workload, i);
    }
    if (operation == NULL || operation->answered_at == DFS_NEVER) {
        state->at = operation != NULL ? operation->asked_at - run->zero : DFS_NEVER;
        (void)snprintf(state->message, sizeof state->message, "%s %s", expect->id,
                       operation == NULL ? "was never issued" : "was never answered");
        return;
    }
    state->at = operation->answered_at - run->zero;
    for (uint32_t i = 0; i < expect->statuses_count; i++)
        state->ok = state->ok || expect->statuses[i] == operation->status;
    if (!state->ok)
        (void)snprintf(state->message, sizeof state->message, "%s ended with %s instead of %s", expect->id,
                       dfs_status_name(operation->status), dfs_status_name(expect->statuses[0]));
}

/* When the expectation's window closed. DFS_NEVER: it was open until the end of the run. */
static dfs_time_ns window_end(const struct expect_state *state)
{
    const dfs_time_ns to = (dfs_time_ns)state->expect->to_ns;

    return state->expect->to_seen && to <= sim_run_time(state->expects->run) ? to : DFS_NEVER;
}

static void decide_membership(struct expect_state *state, const char *failure)
{
    if (state->ok)
        return;
    state->at = window_end(state);
    name_wanted(state, failure, state->message, sizeof state->message);
}

static void decide_count(struct expect_state *state, uint64_t count, const char *what)
{
    const struct sim_expect *expect = state->expect;

    state->ok = count >= (uint64_t)expect->at_least && count <= (uint64_t)expect->at_most;
    if (!state->ok)
        state->at = dfs_time_min(state->exceeded_at, window_end(state));
    if (state->ok)
        (void)snprintf(state->message, sizeof state->message, "%llu %s", (unsigned long long)count, what);
    else
        (void)snprintf(state->message, sizeof state->message, "%llu %s; expected %s %lld", (unsigned long long)count,
                       what, count < (uint64_t)expect->at_least ? "at least" : "at most",
                       (long long)(count < (uint64_t)expect->at_least ? expect->at_least : expect->at_most));
}

static uint64_t events_of(const struct expect_state *state)
{
    if (!is_counted_by_world(state->expect))
        return state->count;
    if (!state->is_counting)
        return 0;
    return (state->is_counted ? state->counted_to : counted(state)) - state->counted_from;
}

static void decide_event(struct expect_state *state)
{
    struct sim_run *run = state->expects->run;
    const struct sim_expect *expect = state->expect;

    decide_count(state, events_of(state), sim_event_name(expect->event));
    if (state->ok && sim_expect_awaits_events(expect, events_of(state), sim_run_time(run) + 2 * LOOK_NS))
        sim_expect_note_gap(state, "window",
                            "the run ended before the window of the expectation on line %u; raise \"settle\"",
                            expect->line);
}

static void decide_lost(struct expect_state *state)
{
    const struct sim_run *run = state->expects->run;
    const char *path = state->expect->path;
    const char *doubt = sim_evidence_gap(run, "metadata");

    if (path[0] == '\0') {
        decide_count(state, run->unread_count, "acknowledged files could not be read at the end");
        if (state->ok && doubt != NULL && state->expect->line > 0 &&
            (uint64_t)state->expect->at_most < run->ledger.paths_count) {
            state->ok = false;
            (void)snprintf(state->message, sizeof state->message, "the losses cannot be counted: %s", doubt);
        }
        return;
    }
    for (size_t i = 0; i < run->unread_count; i++)
        state->ok = state->ok || strcmp(run->unread[i].path, path) == 0;
    if (!state->ok)
        (void)snprintf(state->message, sizeof state->message, "%s was not lost", path);
}

static void decide_verified(struct expect_state *state)
{
    const struct sim_run *run = state->expects->run;

    state->ok = run->unchecked_count == 0;
    if (!state->ok)
        (void)snprintf(state->message, sizeof state->message, "%s", run->unchecked[0].text);
}

static void decide_mirror_lag(struct expect_state *state)
{
    const struct sim_expect *expect = state->expect;
    const struct sim_mirror_lag worst =
        sim_mirror_lag(state->expects->run->mirror, (dfs_time_ns)expect->from_ns, (dfs_time_ns)expect->to_ns);

    state->ok = worst.lag_ns <= (dfs_duration_ns)expect->lag_ns;
    state->count = worst.bytes;
    (void)snprintf(state->message, sizeof state->message, "the mirror's lag reached %.3f s at %.3f s%s",
                   (double)worst.lag_ns / 1e9, (double)worst.at / 1e9,
                   worst.has_copy ? "" : ", before its first complete copy");
}

static void decide(struct expect_state *state)
{
    const struct sim_run *run = state->expects->run;

    switch (state->expect->kind) {
    case SIM_EXPECT_EVICTED:
        decide_membership(state, "was not evicted between \"from\" and \"to\"");
        return;
    case SIM_EXPECT_JOINED:
        decide_membership(state, "did not become ACTIVE between \"from\" and \"to\"");
        return;
    case SIM_EXPECT_NEVER_EVICTED:
        state->ok = !state->broken;
        return;
    case SIM_EXPECT_REPLICATED:
        sim_replicated_decide(state);
        return;
    case SIM_EXPECT_READABLE:
        sim_readable_decide(state);
        return;
    case SIM_EXPECT_OPERATION:
        decide_operation(state);
        return;
    case SIM_EXPECT_REPAIRS:
        decide_count(state, run->repair_copies,
                     run->repair_copies > run->repairs.copies ? "replicas were created by repair or moved"
                                                              : "replicas were created by repair");
        return;
    case SIM_EXPECT_EVENT:
        decide_event(state);
        return;
    case SIM_EXPECT_LOST:
        decide_lost(state);
        return;
    case SIM_EXPECT_OPERATIONS:
        sim_served_decide(state);
        return;
    case SIM_EXPECT_BALANCED:
        sim_balanced_decide(state);
        return;
    case SIM_EXPECT_DRAINED:
        if (state->at == DFS_NEVER)
            (void)snprintf(state->message, sizeof state->message, "the run ended before the drain did");
        return;
    case SIM_EXPECT_CODED:
        if (state->at == DFS_NEVER)
            (void)snprintf(state->message, sizeof state->message, "the run ended before \"by\"; raise \"settle\"");
        return;
    case SIM_EXPECT_MIRROR_LAG:
        decide_mirror_lag(state);
        return;
    case SIM_EXPECT_REACHES:
        state->ok = run->marks[state->expect->mark] > 0;
        return;
    case SIM_EXPECT_VERIFIED:
        decide_verified(state);
        return;
    case SIM_EXPECT_COUNT:
        break;
    }
    dfs_unreachable("unknown expectation type");
}

/* Whether the step with this id reads or writes the file at this path. */
static bool is_step_of(const struct sim_scenario *scenario, const char *id, const char *path)
{
    for (size_t i = 0; i < scenario->works_count; i++) {
        if (strcmp(scenario->works[i].id, id) == 0)
            return strcmp(scenario->works[i].path, path) == 0;
    }
    return false;
}

static bool has_status(const struct sim_expect *expect, enum dfs_status status)
{
    for (uint32_t i = 0; i < expect->statuses_count; i++) {
        if (expect->statuses[i] == status)
            return true;
    }
    return false;
}

static bool has_found_loss(const struct sim_scenario *scenario, const struct sim_ledger *ledger, const char *id)
{
    for (uint64_t i = 1; i <= ledger->operations_count; i++) {
        const struct sim_operation *operation = sim_ledger_operation(ledger, i);

        if (operation != NULL && operation->step < scenario->works_count && operation->status == DFS_DATA_LOST &&
            strcmp(scenario->works[operation->step].id, id) == 0)
            return true;
    }
    return false;
}

bool sim_expect_means_loss(const struct sim_scenario *scenario, const struct sim_ledger *ledger, const char *path)
{
    for (size_t i = 0; i < scenario->expects_count; i++) {
        const struct sim_expect *expect = &scenario->expects[i];

        if ((expect->kind == SIM_EXPECT_LOST && (expect->path[0] == '\0' || strcmp(expect->path, path) == 0)) ||
            (expect->kind == SIM_EXPECT_OPERATION && has_status(expect, DFS_DATA_LOST) &&
             is_step_of(scenario, expect->id, path) &&
             (ledger == NULL || has_found_loss(scenario, ledger, expect->id))))
            return true;
    }
    return false;
}

bool sim_expects_miss_a_loss(const struct sim_run *run)
{
    for (size_t i = 0; i < run->unread_count; i++) {
        if (!sim_expect_means_loss(run->scenario, &run->ledger, run->unread[i].path))
            return true;
    }
    return false;
}

bool sim_expect_wants_all_verified(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->expects_count; i++) {
        if (scenario->expects[i].kind == SIM_EXPECT_VERIFIED)
            return true;
    }
    return false;
}

/* How many files the reason names. The result lists all of them. */
#define NAMED_MAX 5

/* Reports acknowledged files that cannot be read, if no expectation allows it. */
static void judge_unread(struct sim_run *run)
{
    char names[320] = "";
    size_t used = 0;
    size_t count = 0;

    for (size_t i = 0; i < run->unread_count; i++) {
        const struct sim_unread *unread = &run->unread[i];
        const char *status = dfs_status_name(unread->status);

        if (sim_expect_means_loss(run->scenario, &run->ledger, unread->path))
            continue;
        if (count++ < NAMED_MAX &&
            used + strlen(unread->path) + strlen(status) + sizeof ",  ( in a snapshot)" < sizeof names)
            used += (size_t)snprintf(names + used, sizeof names - used, "%s%s (%s%s)", used > 0 ? ", " : "",
                                     unread->path, status,
                                     sim_audit_is_of_snapshot(run, unread) ? " in a snapshot"
                                     : unread->trashed != 0                ? " in the trash"
                                                                           : "");
    }
    if (count > 0)
        sim_run_verdict(run, SIM_FAIL,
                        "acknowledged files cannot be read at the end (%zu): %s%s. If "
                        "this is intended, add a \"lost\" expectation",
                        count, names, count > NAMED_MAX ? " and others" : "");
}

/* Vacuous expectations --------------------------------------------------------------------------------------------------- */

/* Names the servers that were never members, so that nobody could evict them. */
static void name_strangers(struct expect_state *state, char *text, size_t room)
{
    const struct sim_run *run = state->expects->run;
    const uint32_t data = run->cluster->options.data;
    bool has_server = false;

    for (uint32_t i = 0; i < sim_hosts_count(sim_scenario_hosts(run->scenario)); i++) {
        const bool is_server = i >= 2 && i < 2 + data;

        has_server = has_server || (is_server && sim_host_set_has(&state->wanted, i));
        if (!is_server || sim_host_set_has(&state->members, i))
            sim_host_set_remove(&state->wanted, i);
    }
    if (!has_server)
        (void)snprintf(text, room, "only data servers can be evicted");
    else if (sim_host_set_count(&state->wanted) > 0)
        name_wanted(state, "never joined", text, room);
}

/* Says why the expectation could not fail. `text` stays empty if it could. */
static void why_vacuous(struct expect_state *state, char *text, size_t room)
{
    const struct sim_expect *expect = state->expect;
    const struct sim_run *run = state->expects->run;

    switch (expect->kind) {
    case SIM_EXPECT_NEVER_EVICTED:
        name_strangers(state, text, room);
        return;
    case SIM_EXPECT_REPLICATED:
        if (state->copies.blocks == 0)
            (void)snprintf(text, room, "no block had been stored before the deadline (\"by\")");
        return;
    case SIM_EXPECT_READABLE:
        if (expect->all && state->at == DFS_NEVER)
            (void)snprintf(text, room, "there was no acknowledged file to read at %.3f s", (double)expect->at_ns / 1e9);
        return;
    case SIM_EXPECT_EVENT:
    case SIM_EXPECT_REPAIRS:
        if (expect->at_least == 0 && expect->at_most == INT64_MAX)
            (void)snprintf(text, room, "\"at_least\" and \"at_most\" allow every possible count");
        else if ((dfs_time_ns)expect->from_ns > sim_run_time(run))
            (void)snprintf(text, room, "the run ended before this expectation was due to be checked");
        return;
    case SIM_EXPECT_LOST:
        if (run->settled && run->audited + run->audited_trash + run->unread_count == 0 && !run->options.no_audit)
            (void)snprintf(text, room, "%s",
                           sim_evidence_gap(run, "files") != NULL
                               ? "no file could be read back"
                               : "no file was stored successfully, so none could be lost");
        return;
    case SIM_EXPECT_OPERATIONS:
        sim_expect_operations_vacuity(expect, &state->service, run->scenario->duration_ns, text, room);
        return;
    case SIM_EXPECT_BALANCED:
        if (!state->imbalance.is_measured)
            (void)snprintf(text, room,
                           "at the deadline (\"by\"), no file existed, or fewer than two data servers were active");
        return;
    case SIM_EXPECT_DRAINED:
        if (state->count == 0)
            (void)snprintf(text, room, "the server had stored no block");
        return;
    case SIM_EXPECT_MIRROR_LAG:
        if (expect->from_ns > run->scenario->duration_ns)
            (void)snprintf(text, room, "\"from\" is after the end of the workload");
        else if (expect->lag_ns >= run->scenario->duration_ns || expect->lag_ns >= expect->to_ns)
            (void)snprintf(text, room, "the lag cannot exceed the time since the start; use a longer \"duration\"");
        else if (state->count == 0)
            (void)snprintf(text, room, "the mirror had no data to copy; check its \"directory\"");
        return;
    case SIM_EXPECT_CODED:
    case SIM_EXPECT_REACHES:
    case SIM_EXPECT_VERIFIED:
    case SIM_EXPECT_EVICTED:
    case SIM_EXPECT_JOINED:
    case SIM_EXPECT_OPERATION:
    case SIM_EXPECT_COUNT:
        return;
    }
}

static void add_evidence(struct expect_state *state, size_t number)
{
    const struct sim_expect *expect = state->expect;
    struct sim_evidence evidence = {SIM_OF_EXPECTATION, sim_expect_name(expect->kind), expect->line, .asked = 1};
    struct sim_run *run = state->expects->run;
    char why[256] = "";

    if (state->ok && expect->line > 0) /* a drawn one claims nothing */
        why_vacuous(state, why, sizeof why);
    if (expect->kind == SIM_EXPECT_REACHES && !state->ok) {
        (void)snprintf(state->message, sizeof state->message, "the run did not reach the mark %s",
                       sim_mark_name(expect->mark));
        sim_evidence_add(run, evidence, "expectation %zu (line %u, reaches): %s", number, expect->line, state->message);
    } else if (why[0] != '\0') {
        sim_evidence_add(run, evidence, "expectation %zu (line %u, %s) tests nothing, because it could not fail: %s",
                         number, expect->line, evidence.name, why);
    } else {
        evidence.done = 1;
        evidence.gap = state->gap;
        sim_evidence_add(run, evidence, "%s", state->gap_words);
    }
}

/* The final steps may still lose a file, reach a mark, or leave something unchecked. */
static bool needs_final_steps(enum sim_expect_kind kind)
{
    return kind == SIM_EXPECT_LOST || kind == SIM_EXPECT_VERIFIED || kind == SIM_EXPECT_REACHES;
}

static void decide_all(struct sim_expects *expects, bool of_audit)
{
    for (size_t i = 0; i < expects->count; i++) {
        struct expect_state *state = &expects->states[i];

        if (needs_final_steps(state->expect->kind) != of_audit)
            continue;
        decide(state);
        if (!state->ok && state->expect->kind != SIM_EXPECT_REACHES)
            sim_run_verdict(expects->run, SIM_FAIL, "expectation %zu (line %u, %s): %s", i + 1, state->expect->line,
                            sim_expect_name(state->expect->kind), state->message);
        add_evidence(state, i + 1);
    }
}

void sim_expects_decide(struct sim_expects *expects)
{
    decide_all(expects, false);
    sim_served_judge_faults(expects);
    if (expects->s3_failures > 0)
        SIM_UNCHECKED(expects->run, "s3_failures",
                      "%llu S3 requests failed that no expectation covers; add one such as "
                      "{\"operations\": \"s3\", \"succeed\": 0.9}",
                      (unsigned long long)expects->s3_failures);
    if (expects->failures > 0)
        SIM_UNCHECKED(expects->run, "failures",
                      "no expectation covers %llu failed operation%s; add one such as "
                      "{\"operations\": \"%s\", \"succeed\": 0.9}",
                      (unsigned long long)expects->failures, expects->failures == 1 ? "" : "s",
                      sim_operation_name(expects->failed_kind));
}

void sim_expects_decide_audit(struct sim_expects *expects)
{
    decide_all(expects, true);
    judge_unread(expects->run);
}

bool sim_expect_awaits_events(const struct sim_expect *expect, uint64_t count, dfs_time_ns now)
{
    const bool may_be_exceeded = expect->at_most != INT64_MAX && count <= (uint64_t)expect->at_most;

    return expect->to_seen && now <= (dfs_time_ns)expect->to_ns &&
           (count < (uint64_t)expect->at_least || may_be_exceeded);
}

/* Whether the time of the expectation is still to come. */
static bool waits(const struct expect_state *state, dfs_time_ns now)
{
    const struct sim_expect *expect = state->expect;

    switch (expect->kind) {
    case SIM_EXPECT_EVICTED:
    case SIM_EXPECT_JOINED:
        return !state->ok && expect->to_seen && now <= (dfs_time_ns)expect->to_ns;
    case SIM_EXPECT_REPLICATED:
        return !state->ok && now <= (dfs_time_ns)expect->by_ns;
    case SIM_EXPECT_BALANCED:
        return state->looked_at < (dfs_time_ns)expect->by_ns;
    case SIM_EXPECT_READABLE:
        return !state->begun ? now <= (dfs_time_ns)expect->at_ns
                             : state->readings_done < state->readings_count && state->clients_count > 0;
    case SIM_EXPECT_EVENT:
        return sim_expect_awaits_events(expect, events_of(state), now);
    case SIM_EXPECT_CODED:
    case SIM_EXPECT_DRAINED:
        return state->at == DFS_NEVER;
    case SIM_EXPECT_MIRROR_LAG:
    case SIM_EXPECT_REACHES:
    case SIM_EXPECT_VERIFIED:
    case SIM_EXPECT_NEVER_EVICTED:
    case SIM_EXPECT_OPERATION:
    case SIM_EXPECT_REPAIRS:
    case SIM_EXPECT_LOST:
    case SIM_EXPECT_OPERATIONS:
    case SIM_EXPECT_COUNT:
        return false;
    }
    dfs_unreachable("unknown expectation type");
}

static bool at_rest(struct sim_run *run, void *listener, char *why, size_t room)
{
    struct sim_expects *expects = *(struct sim_expects **)listener;
    const dfs_time_ns end = (dfs_time_ns)run->scenario->duration_ns + (dfs_time_ns)run->scenario->settle_ns;
    const dfs_time_ns now = sim_run_time(run);

    for (size_t i = 0; i < expects->count; i++) {
        struct expect_state *state = &expects->states[i];

        if (now + LOOK_NS < end && (waits(state, now) || !sim_replicated_still_holds(state, now))) {
            (void)snprintf(why, room, "expectation %zu (%s) is still pending", i + 1,
                           sim_expect_name(state->expect->kind));
            return false;
        }
    }
    return true;
}

/* Life ------------------------------------------------------------------------------------------------------------------------ */

static void on_end(struct sim_run *run, void *listener, bool settled)
{
    (void)settled;
    (*(struct sim_expects **)listener)->shortfall = sim_risk_shortfall(run);
}

struct sim_shortfall sim_expects_shortfall(const struct sim_expects *expects)
{
    return expects->shortfall;
}

static void on_asked(struct sim_run *run, void *listener, const struct sim_operation *operation)
{
    (void)run;
    sim_served_on_asked(*(struct sim_expects **)listener, operation);
}

static void on_answered(struct sim_run *run, void *listener, const struct sim_operation *operation,
                        const struct dfs_client_result *result)
{
    (void)run, (void)result;
    (operation->audit ? sim_readable_on_answered : sim_served_on_answered)(*(struct sim_expects **)listener, operation);
}

static const struct sim_hooks hooks = {
    .asked = on_asked, .answered = on_answered, .hears_s3 = true, .at_rest = at_rest, .end = on_end};

struct sim_expects *sim_expects_new(struct sim_run *run)
{
    const struct sim_scenario *scenario = run->scenario;
    struct sim_expects *expects = dfs_alloc_zero(sizeof *expects);

    expects->run = run;
    expects->count = scenario->expects_count;
    expects->states = dfs_alloc_zero_array(expects->count + 1, sizeof *expects->states);
    expects->look_from = sim_faults_known_until(scenario);
    for (size_t i = 0; i < expects->count; i++) {
        struct expect_state *state = &expects->states[i];

        state->expects = expects;
        state->expect = &scenario->expects[i];
        state->at = DFS_NEVER;
        state->exceeded_at = DFS_NEVER;
        sim_host_refs_expand(&state->expect->hosts, sim_scenario_hosts(scenario), &state->wanted);
    }
    *(struct sim_expects **)sim_listeners_add_owned(run, "expectations", &hooks, sizeof(void *)) = expects;
    return expects;
}

void sim_expects_free(struct sim_expects *expects)
{
    if (expects == NULL)
        return;
    for (size_t i = 0; i < expects->count; i++) {
        dfs_free(expects->states[i].readings);
        dfs_free(expects->states[i].attempts);
    }
    dfs_free(expects->states);
    dfs_free(expects);
}

void sim_expects_begin(struct sim_expects *expects)
{
    struct sim_run *run = expects->run;

    for (size_t i = 0; i < expects->count; i++) {
        struct expect_state *state = &expects->states[i];

        if (state->expect->kind == SIM_EXPECT_NEVER_EVICTED)
            note_members(state);
        else if (state->expect->kind == SIM_EXPECT_REPLICATED)
            sim_replicated_begin(state);
        else if (state->expect->kind == SIM_EXPECT_BALANCED)
            sim_balanced_look(state, run->world);
        else if (state->expect->kind == SIM_EXPECT_DRAINED)
            sim_drained_look(state, run->world);
        else if (state->expect->kind == SIM_EXPECT_CODED)
            sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)state->expect->by_ns), sim_coded_look,
                           state);
        else if (is_counted_by_world(state->expect))
            count_window(state);
        else if (state->expect->kind == SIM_EXPECT_READABLE)
            sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)state->expect->at_ns), sim_readable_begin,
                           state);
    }
}

size_t sim_expects_count(const struct sim_expects *expects)
{
    return expects->count;
}

struct sim_expectation sim_expects_get(const struct sim_expects *expects, size_t index)
{
    DFS_ASSERT(index < expects->count);
    const struct expect_state *state = &expects->states[index];

    return (struct sim_expectation){.ok = state->ok, .at = state->at, .message = state->message};
}
