#include "sim/run/expect.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/meta/state/namespace.h"
#include "core/wire/snapshot.h"
#include "sim/replicas/copies.h"
#include "sim/run/audit_internal.h"
#include "sim/run/balance.h"
#include "sim/run/audit.h"
#include "sim/run/drain.h"
#include "sim/world/listen.h"
#include "sim/nemesis/nemesis.h"
#include "sim/nemesis/serving.h"
#include "sim/sync/mirror.h"
#include "sim/workload/workload.h"

#include <stdio.h>
#include <string.h>

/* How often `replicated` counts the copies on the disks. */
#define LOOK_NS (100 * DFS_MILLISECONDS)
#define LOOK_SELDOM_NS (600 * DFS_SECONDS)
#define CALM_NS (10 * DFS_SECONDS) /* after the last change */

/* `balanced` measures the disks every LOOK_NS, but no more often than this in all. */
#define BALANCE_LOOKS_MAX 10000
#define DRAIN_LOOKS_MAX 1000

/* How many reads one `readable` has running at a time. A client accepts some hundred commands. */
#define READS_MAX 32

#define MESSAGE_BYTES (DFS_PATH_BYTES_MAX + 512) /* a path and a sentence */

struct reading {
    const struct sim_path *path;
    const struct sim_version *version; /* NULL: the ledger requires the file */
    struct sim_operation *operation;   /* NULL: not begun */
};

/* A time in which operations were running without a break. */
struct period {
    dfs_time_ns from;
    dfs_time_ns to;
    bool is_counted; /* one of them was not refused with a correct error */
};

struct state {
    struct sim_expects *expects;
    const struct sim_expect *expect;
    struct sim_host_set
        wanted; /* EVICTED, JOINED: hosts without the event so far; NEVER_EVICTED: hosts that must not have it */
    struct sim_host_set members; /* NEVER_EVICTED: servers that were members at some time */
    bool ok;
    bool broken;
    dfs_time_ns at;
    dfs_time_ns exceeded_at; /* EVENT, REPAIRS: when the count passed `at_most`; DFS_NEVER: it did not */
    uint64_t count;          /* EVENT */
    uint64_t counted_from;   /* EVENT of messages and disk operations: the world's count at `from`, and at `to` */
    uint64_t counted_to;
    bool is_counting;
    bool is_counted;
    char message[MESSAGE_BYTES];
    struct sim_copies_count copies; /* REPLICATED: the last count */
    dfs_time_ns looked_at;          /* and its time */
    const char *obstacle;           /* why that count proves nothing; NULL: it does */
    struct reading *readings;       /* READABLE */
    size_t readings_count;
    size_t readings_next;
    size_t readings_done;
    uint32_t clients[SIM_CLIENTS_MAX];
    uint32_t clients_count;
    bool begun;
    struct sim_service service; /* OPERATIONS */
    struct period *attempts;
    size_t attempts_count;
    struct sim_imbalance imbalance; /* BALANCED: the last measurement, at `looked_at` */
};

struct sim_expects {
    struct sim_run *run;
    struct state *states;
    size_t count;
    dfs_time_ns look_from; /* copies are first counted at this time of the scenario, after the planned faults */
    uint64_t s3_failures;  /* that no expectation covers */
    uint64_t failures;     /* the same of other operations */
    enum sim_operation_kind failed_kind; /* the first of them */
    struct sim_shortfall shortfall;
};

static const char *path_of(const struct sim_expect *expect)
{
    return expect->all ? NULL : expect->path;
}

/* Events ----------------------------------------------------------------------------------------------------------------- */

static bool in_window(const struct sim_expect *expect, dfs_time_ns at)
{
    return at >= (dfs_time_ns)expect->from_ns && at <= (dfs_time_ns)expect->to_ns;
}

static void on_member(struct state *state, struct sim_host *host, dfs_time_ns at)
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

static void on_joined(struct state *state, struct sim_host *host)
{
    const uint32_t number = host != NULL ? sim_run_host_number(state->expects->run, host) : UINT32_MAX;

    if (number != UINT32_MAX)
        sim_host_set_add(&state->members, number);
}

/* At time 0 all servers that run are members. */
static void note_members(struct state *state)
{
    const struct sim_cluster *cluster = state->expects->run->cluster;

    for (uint32_t i = 0; i < cluster->options.data; i++) {
        if (sim_host_is_up(cluster->data[i].host))
            sim_host_set_add(&state->members, 2 + i);
    }
}

static void note_count(struct state *state, uint64_t count, dfs_time_ns at)
{
    if (count > (uint64_t)state->expect->at_most && state->exceeded_at == DFS_NEVER)
        state->exceeded_at = at;
}

void sim_expects_event(struct sim_expects *expects, enum sim_event event, struct sim_host *host)
{
    const dfs_time_ns at = sim_run_time(expects->run);

    for (size_t i = 0; i < expects->count; i++) {
        struct state *state = &expects->states[i];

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
        case SIM_EXPECT_MIRROR_LAG:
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

static uint64_t counted(const struct state *state)
{
    const struct sim_counts *counts = sim_world_counts(state->expects->run->world);

    if (state->expect->event == SIM_EVENT_JOURNAL_OPERATION)
        return counts->log_operations;
    return state->expect->event == SIM_EVENT_MESSAGE ? counts->frames + counts->datagrams : counts->disk_operations;
}

static void count_begin(void *arg, struct sim_world *world)
{
    struct state *state = arg;

    (void)world;
    state->counted_from = counted(state);
    state->is_counting = true;
}

static void count_end(void *arg, struct sim_world *world)
{
    struct state *state = arg;

    (void)world;
    state->counted_to = counted(state);
    state->is_counted = true;
}

static void count_window(struct state *state)
{
    struct sim_run *run = state->expects->run;

    if (state->expect->from_ns == 0)
        count_begin(state, run->world);
    else
        sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)state->expect->from_ns), count_begin, state);
    if (state->expect->to_seen)
        sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)state->expect->to_ns), count_end, state);
}

/* Copies ------------------------------------------------------------------------------------------------------------------- */

/* Whether this time is after the last fault ended. A fault without an end counts as over when it begins. */
static bool is_after_faults(const struct sim_run *run, dfs_time_ns at)
{
    return run->fault_last == DFS_NEVER || at > run->fault_last;
}

/* A look visits every copy of every block. So a cluster in which nothing happens is looked at less often. */
static bool is_worth_a_look(const struct state *state, dfs_time_ns now)
{
    const struct sim_run *run = state->expects->run;
    const dfs_time_ns faulty_at = run->fault_last == DFS_NEVER ? 0 : run->fault_last;

    return now <= dfs_time_max(sim_copies_changed_at(run), faulty_at) + CALM_NS ||
           now >= state->looked_at + LOOK_SELDOM_NS;
}

/* While few servers are active, blocks need fewer replicas. That proves nothing if running servers have yet to join, as
 * they must after a restart of the metadata server. */
static bool are_servers_missing(const struct sim_run *run, uint32_t active)
{
    uint32_t running = 0;

    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        running += sim_host_is_up(run->cluster->data[i].host);
    return active < running && active < (uint32_t)run->cluster->options.settings.replication;
}

static void note_unfinished_replication(void *arg, const struct sim_begun_fault *begun)
{
    *(bool *)arg |= begun->fault->kind == SIM_FAULT_REPLICATION && begun->effect == 0;
}

static bool is_forgotten(const struct sim_run *run, const char *name)
{
    const struct sim_path_key key = sim_path_key(name);
    const struct sim_path *path = dfs_map_find(&run->ledger.by_path, &key);

    return path != NULL && path->is_rolled_back;
}

static const char *obstacle_of(const struct sim_run *run, const struct sim_expect *expect)
{
    bool is_unfinished = false;

    if (sim_nemesis_is_commanding(run->nemesis))
        sim_nemesis_each(run->nemesis, note_unfinished_replication, &is_unfinished);
    if (is_unfinished)
        return "the command of a \"replication\" fault had not finished by the deadline; choose a later \"by\"";
    if (!expect->all && is_forgotten(run, expect->path))
        return "the metadata server does not have the acknowledged version of this file";
    return NULL;
}

/* Counts the replicas on servers that can serve them. Keeps `at` at the time since which there have been enough. */
static void count_replicas(struct state *state, bool is_final)
{
    struct sim_run *run = state->expects->run;
    const bool was_met = state->ok && is_after_faults(run, state->at);
    struct sim_host_set serving;

    state->looked_at = sim_run_time(run);
    state->ok = false;
    state->obstacle = obstacle_of(run, state->expect);
    if (state->obstacle == NULL && (is_final || !state->expect->all || !sim_copies_still_miss(run))) {
        (void)sim_serving_members(run, &serving);
        sim_copies_look_on(run, path_of(state->expect), &serving, &state->copies);
        state->ok = state->copies.under == 0 && (is_final || !are_servers_missing(run, state->copies.active)) &&
                    (state->copies.blocks > 0 || (!state->expect->all && sim_copies_knows(run, state->expect->path)));
    }
    if (!was_met || !state->ok)
        state->at = state->looked_at;
}

/* Only the count at the deadline decides. Earlier ones find the time to report, and let an idle run end early. */
static void look(void *arg, struct sim_world *world)
{
    struct state *state = arg;
    struct sim_run *run = state->expects->run;
    const dfs_time_ns now = sim_run_time(run);
    const dfs_time_ns by = (dfs_time_ns)state->expect->by_ns;

    if (now >= by || ((!state->ok || !is_after_faults(run, state->at)) && is_worth_a_look(state, now)))
        count_replicas(state, now >= by);
    if (now >= by)
        return;
    sim_world_call(world, sim_run_world_time(run, now + LOOK_NS < by ? now + LOOK_NS : by), look, state);
}

static void look_begin(struct state *state)
{
    struct sim_run *run = state->expects->run;
    const dfs_time_ns by = (dfs_time_ns)state->expect->by_ns;
    const dfs_time_ns from = state->expects->look_from < by ? state->expects->look_from : by;

    sim_world_call(run->world, sim_run_world_time(run, from), look, state);
}

/* When the last fault with a planned time ends. A fault without an end counts as over when it begins. */
static dfs_time_ns faults_known(const struct sim_scenario *scenario)
{
    dfs_time_ns last = 0;

    for (size_t i = 0; i < scenario->faults_count; i++) {
        const struct sim_fault *fault = &scenario->faults[i];
        dfs_time_ns at = 0;

        if (fault->kind == SIM_FAULT_RANDOM)
            at = (dfs_time_ns)fault->random.from_ns;
        else if (!fault->triggered)
            at = (dfs_time_ns)fault->at_ns + (dfs_time_ns)fault->for_ns;
        if (at > (dfs_time_ns)scenario->duration_ns)
            at = (dfs_time_ns)scenario->duration_ns;
        last = at > last ? at : last;
    }
    return last;
}

/* Balance ------------------------------------------------------------------------------------------------------------ */

/* Keeps `at` at the time since which the cluster has been balanced. */
static void look_at_balance(void *arg, struct sim_world *world)
{
    struct state *state = arg;
    struct sim_run *run = state->expects->run;
    const dfs_time_ns now = sim_run_time(run);
    const dfs_time_ns by = (dfs_time_ns)state->expect->by_ns;
    const dfs_time_ns next = dfs_time_min(now + dfs_time_max(LOOK_NS, by / BALANCE_LOOKS_MAX), by);
    const double tolerance = (double)state->expect->tolerance_ppb / DFS_SHARE_ONE;

    state->looked_at = now;
    state->imbalance = sim_balance_measure(run);
    if (!state->imbalance.is_measured || state->imbalance.deviation > tolerance ||
        state->imbalance.deviation < -tolerance)
        state->at = DFS_NEVER;
    else if (state->at == DFS_NEVER)
        state->at = now;
    if (now < by)
        sim_world_call(world, sim_run_world_time(run, next), look_at_balance, state);
}

static void decide_balanced(struct state *state)
{
    const struct sim_imbalance *worst = &state->imbalance;
    const double percent = 100 * (worst->deviation < 0 ? -worst->deviation : worst->deviation);
    const char *side = worst->deviation < 0 ? "less" : "more";

    if (state->looked_at < (dfs_time_ns)state->expect->by_ns) {
        state->at = DFS_NEVER;
        (void)snprintf(state->message, sizeof state->message,
                       "the run ended before this expectation was due to be checked");
    } else if (!worst->is_measured) {
        state->ok = true; /* why_vacuous reports it */
    } else if (state->at == DFS_NEVER) {
        state->at = state->looked_at;
        (void)snprintf(state->message, sizeof state->message,
                       "d%u stores %.1f %% %s than its share; expected at most %g %%", worst->data + 1, percent, side,
                       (double)state->expect->tolerance_ppb / 1e7);
    } else {
        state->ok = true;
        (void)snprintf(state->message, sizeof state->message,
                       "balanced since %.3f s; at %.3f s, the least balanced server, d%u, stores %.1f %% %s than its "
                       "share",
                       (double)state->at / 1e9, (double)state->looked_at / 1e9, worst->data + 1, percent, side);
    }
}

/* Drains ----------------------------------------------------------------------------------------------------------- */

/* Takes each server out of `wanted` when its drain has ended. `count` sums their blocks. */
static void look_at_drains(void *arg, struct sim_world *world)
{
    struct state *state = arg;
    struct sim_run *run = state->expects->run;
    const dfs_time_ns now = sim_run_time(run);
    const dfs_time_ns by = (dfs_time_ns)state->expect->by_ns;
    const dfs_time_ns next = dfs_time_min(now + dfs_time_max(LOOK_NS, by / DRAIN_LOOKS_MAX), by);

    state->ok = true;
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        if (!sim_host_set_has(&state->wanted, 2 + i))
            continue;
        const struct sim_drain drain = sim_drain_measure(run, i, now >= by);

        if (drain.is_ordered && drain.pending == 0) {
            sim_host_set_remove(&state->wanted, 2 + i);
            state->count += drain.blocks;
            continue;
        }
        state->ok = false;
        if (drain.is_ordered)
            (void)snprintf(state->message, sizeof state->message,
                           "%llu of the %llu blocks of d%u are not fully replicated on other servers",
                           (unsigned long long)drain.pending, (unsigned long long)drain.blocks, i + 1);
        else
            (void)snprintf(state->message, sizeof state->message, "no leader was draining d%u", i + 1);
    }
    if (state->ok)
        (void)snprintf(state->message, sizeof state->message, "the drain ended at %.3f s", (double)now / 1e9);
    if (state->ok || now >= by)
        state->at = now;
    else
        sim_world_call(world, sim_run_world_time(run, next), look_at_drains, state);
}

/* Operations --------------------------------------------------------------------------------------------------------------- */

static void on_asked(struct sim_run *run, void *listener, const struct sim_operation *operation)
{
    struct sim_expects *expects = *(struct sim_expects **)listener;

    for (size_t i = 0; i < expects->count; i++) {
        struct state *state = &expects->states[i];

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

static void service_answered(struct sim_expects *expects, const struct sim_operation *operation)
{
    const struct sim_run *run = expects->run;
    const enum sim_outcome outcome = sim_operation_outcome(operation);
    const bool is_hand_written = run->scenario->works_count > 0 && run->scenario->works[0].line > 0;
    bool is_covered = false;

    for (size_t i = 0; i < expects->count; i++) {
        struct state *state = &expects->states[i];

        is_covered |= names_step(run->scenario, state->expect, operation);
        if (!sim_expect_is_about(state->expect, operation, operation->asked_at - run->zero))
            continue;
        struct period *attempt = &state->attempts[state->attempts_count - 1];

        is_covered = true;
        sim_service_answered(&state->service, operation, sim_expect_within(state->expect), sim_run_time(run));
        attempt->is_counted |= outcome != SIM_OUTCOME_REFUSED;
        if (state->service.running > 0)
            continue;
        attempt->to = sim_run_time(run);
        state->attempts_count -= !attempt->is_counted;
    }
    if (is_covered || outcome != SIM_OUTCOME_FAILURE)
        return;
    if (sim_operation_is_s3(operation->kind))
        expects->s3_failures++;
    else if (is_hand_written && expects->failures++ == 0)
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

/* A fault that is no longer than the allowed gap needs no attempt. */
static void note_untried(void *arg, const struct sim_begun_fault *begun)
{
    const struct state *state = arg;
    const struct sim_expect *expect = state->expect;
    struct sim_run *run = state->expects->run;
    const dfs_time_ns from = dfs_time_max(begun->at, (dfs_time_ns)expect->from_ns);
    const dfs_time_ns to = dfs_time_min(fault_end(run->scenario, begun), (dfs_time_ns)expect->to_ns);
    size_t next = 0;

    while (next < state->attempts_count && state->attempts[next].to < from)
        next++;
    if (to > from + (dfs_duration_ns)expect->longest_gap_ns &&
        (next == state->attempts_count || state->attempts[next].from > to))
        sim_run_unchecked(run, "availability",
                          "no %s was attempted during fault %zu (%s) from %.3f s to %.3f s; extend the workload, or "
                          "narrow the expectation on line %u with \"from\" and \"to\"",
                          sim_operation_name((unsigned)expect->operations), begun->index,
                          sim_fault_name(begun->fault->kind), (double)from / 1e9, (double)to / 1e9, expect->line);
}

static void decide_operations(struct state *state)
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
        sim_run_unchecked(run, "availability",
                          "the last %s failed, so the length of that outage is unknown; extend the workload",
                          sim_operation_name((unsigned)expect->operations));
    if (state->ok && (expect->longest_gap_seen || expect->succeed_ppb > 0))
        sim_nemesis_each(run->nemesis, note_untried, state);
}

/* Reading ------------------------------------------------------------------------------------------------------------------ */

static void pump(void *arg, struct sim_world *world);

static dfs_duration_ns read_limit(const struct sim_expect *expect)
{
    return expect->within_seen ? (dfs_duration_ns)expect->within_ns : SIM_READABLE_WITHIN_NS;
}

/* A read needs a valid token. Returns true while the client logs in because its token has expired. */
static bool waits_for_login(struct state *state)
{
    struct sim_run *run = state->expects->run;

    if (sim_run_time(run) >= (dfs_time_ns)state->expect->at_ns + read_limit(state->expect))
        return false;
    for (uint32_t i = 0; i < state->clients_count; i++) {
        if (sim_workload_login(run->workload, state->clients[i])) {
            sim_world_call(run->world, sim_world_now(run->world) + LOOK_NS, pump, state);
            return true;
        }
    }
    return false;
}

static void read_more(struct state *state)
{
    if (waits_for_login(state))
        return;
    while (state->readings_next < state->readings_count && state->readings_next - state->readings_done < READS_MAX) {
        struct reading *reading = &state->readings[state->readings_next];
        const uint32_t client = state->clients[state->readings_next % state->clients_count];

        state->readings_next++;
        reading->operation = sim_workload_get(state->expects->run->workload, client, reading->path->name, 0);
        if (reading->operation == NULL)
            state->readings_done++;
        else if (reading->version != NULL)
            reading->operation->listed = reading->version->file;
    }
}

static void pump(void *arg, struct sim_world *world)
{
    (void)world;
    read_more(arg);
}

static void on_answered(struct sim_run *run, void *listener, const struct sim_operation *operation,
                        const struct dfs_client_result *result)
{
    struct sim_expects *expects = *(struct sim_expects **)listener;

    (void)result;
    if (!operation->audit) {
        service_answered(expects, operation);
        return;
    }
    for (size_t i = 0; i < expects->count; i++) {
        struct state *state = &expects->states[i];

        for (size_t r = state->readings_next; r-- > 0;) {
            if (state->readings[r].operation != operation)
                continue;
            state->readings_done++;
            sim_world_call(run->world, sim_world_now(run->world), pump, state);
            return;
        }
    }
}

/* Chooses the client that the expectation names, or clients without a fault. If there are none, it takes all that run, because a fault of the network may affect
 * all hosts. */
static void choose_clients(struct state *state)
{
    struct sim_run *run = state->expects->run;
    const uint32_t first = 2 + run->cluster->options.data;
    const struct sim_host_refs *wanted = &state->expect->client;

    if (wanted->count > 0) {
        state->clients[0] = wanted->refs[0].index;
        state->clients_count = sim_host_is_up(run->cluster->clients[state->clients[0]].host);
        return;
    }
    for (int lenient = 0; lenient < 2 && state->clients_count == 0; lenient++) {
        for (uint32_t i = 0; i < run->cluster->options.clients; i++) {
            const bool fit = lenient ? sim_host_is_up(run->cluster->clients[i].host)
                                     : !sim_nemesis_touches(run->nemesis, first + i, 0);

            if (fit)
                state->clients[state->clients_count++] = i;
        }
    }
}

static void reading_add(struct state *state, const struct sim_path *path, const struct sim_version *version)
{
    if ((!state->expect->all && strcmp(path->name, state->expect->path) != 0) ||
        (version != NULL && path->is_rolled_back))
        return;
    state->readings = dfs_realloc_array(state->readings, state->readings_count + 1, sizeof *state->readings);
    state->readings[state->readings_count++] = (struct reading){.path = path, .version = version};
}

/* With directories or programs, the ledger does not follow paths. */
static void readings_add_committed(struct state *state)
{
    struct sim_run *run = state->expects->run;

    for (const struct sim_version *version = NULL; (version = sim_copies_version_next(run->copies, version)) != NULL;) {
        if (!version->committed || version->removed || version->path[0] == '\0' || version->blocks_count == 0)
            continue;
        for (uint32_t i = 0; i <= version->links_count; i++)
            reading_add(state, sim_ledger_path(&run->ledger, i == 0 ? version->path : version->links[i - 1]), version);
    }
}

/* The ledger knows only live names. */
static bool is_of_snapshot(const struct sim_expect *expect)
{
    const char *name = expect->all ? NULL : strstr(expect->path, DFS_SNAPSHOTS_NAME "/");

    return name != NULL && (name == expect->path || name[-1] == '/');
}

static void read_begin(void *arg, struct sim_world *world)
{
    struct state *state = arg;
    struct sim_ledger *ledger = &state->expects->run->ledger;

    (void)world;
    state->begun = true;
    choose_clients(state);
    if (is_of_snapshot(state->expect))
        reading_add(state, sim_ledger_path(ledger, state->expect->path), NULL);
    if (ledger->has_folders)
        readings_add_committed(state);
    for (size_t i = 0; i < ledger->paths_count; i++) {
        if (sim_path_must_exist(ledger->paths[i]) || ledger->paths[i]->is_rolled_back)
            reading_add(state, ledger->paths[i], NULL);
    }
    if (state->clients_count > 0)
        read_more(state);
}

static bool is_still_there(const struct reading *reading)
{
    if (reading->path->is_rolled_back)
        return true;
    if (reading->version == NULL)
        return sim_path_must_exist(reading->path);
    return sim_version_is_live(reading->version) && sim_version_has_name(reading->version, reading->path->name);
}

/* As after a restored backup. */
static bool shows_other_data(const struct reading *reading)
{
    const struct sim_operation *get = reading->operation;

    return get->has_wrong_bytes || get->version < get->floor_version || reading->path->is_rolled_back;
}

static bool is_read(const struct state *state, const struct reading *reading)
{
    const dfs_time_ns at = sim_run_world_time(state->expects->run, (dfs_time_ns)state->expect->at_ns);
    const struct sim_operation *operation = reading->operation;

    return operation != NULL && operation->answered_at != DFS_NEVER && operation->status == DFS_OK &&
           operation->answered_at - (state->expect->within_seen ? at : operation->asked_at) <=
               read_limit(state->expect) &&
           !shows_other_data(reading);
}

/* Whether the read proves nothing, because the file was removed or replaced meanwhile. */
static bool is_void(const struct reading *reading)
{
    const struct sim_operation *operation = reading->operation;

    return operation != NULL && operation->answered_at != DFS_NEVER && !is_still_there(reading) &&
           (operation->status == DFS_NOT_FOUND || operation->status == DFS_IS_A_FOLDER ||
            operation->status == DFS_NOT_A_FOLDER);
}

static const char *why_unread(const struct reading *reading)
{
    const struct sim_operation *operation = reading->operation;

    if (operation == NULL)
        return "no client was up";
    if (operation->answered_at == DFS_NEVER)
        return "no answer";
    if (operation->status != DFS_OK)
        return dfs_status_name(operation->status);
    return shows_other_data(reading) ? "it had older or wrong data" : "the read took longer";
}

static void decide_readable(struct state *state)
{
    const struct sim_run *run = state->expects->run;

    if (!state->begun || (!state->expect->all && state->readings_count == 0)) {
        state->at = state->begun ? (dfs_time_ns)state->expect->at_ns : DFS_NEVER;
        (void)snprintf(state->message, sizeof state->message, "%s",
                       state->begun ? "no acknowledged file existed at this path when the expectation was checked"
                                    : "the run ended before this expectation was due to be checked");
        return;
    }
    state->ok = true;
    for (size_t i = 0; i < state->readings_count && state->ok; i++) {
        const struct sim_operation *operation = state->readings[i].operation;

        if (is_read(state, &state->readings[i])) {
            const dfs_time_ns at = operation->answered_at - run->zero;

            state->at = state->at == DFS_NEVER || at > state->at ? at : state->at;
        } else if (is_of_snapshot(state->expect) || !is_void(&state->readings[i])) {
            state->ok = false;
            state->at = operation != NULL ? operation->asked_at - run->zero : (dfs_time_ns)state->expect->at_ns;
            (void)snprintf(state->message, sizeof state->message, "%s was not read within %g s: %s",
                           state->readings[i].path->name, (double)read_limit(state->expect) / 1e9,
                           why_unread(&state->readings[i]));
        }
    }
    if (state->ok && state->at != DFS_NEVER)
        (void)snprintf(state->message, sizeof state->message, "reading %s at %.3f s took %.3f s%s",
                       state->expect->all ? "all files" : state->expect->path, (double)state->expect->at_ns / 1e9,
                       (double)(state->at - (dfs_time_ns)state->expect->at_ns) / 1e9,
                       state->expect->within_seen ? "" : "; set \"within\" to limit the wait");
}

/* Deciding -------------------------------------------------------------------------------------------------------------------- */

static void name_wanted(const struct state *state, const char *what, char *text, size_t room)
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

static void decide_replicated(struct state *state)
{
    const struct sim_copies_count *count = &state->copies;
    const struct sim_run *run = state->expects->run;
    const dfs_time_ns by = (dfs_time_ns)state->expect->by_ns;
    char block[DFS_FILE_NAME_BYTES_MAX];

    /* The run has ended before the deadline, so its last state counts. */
    if (state->ok && state->looked_at < by)
        count_replicas(state, true);
    /* Without any block it could not fail (why_vacuous). */
    state->ok = state->ok || (state->expect->all && state->copies.blocks == 0 && state->obstacle == NULL);
    state->ok = state->ok && is_after_faults(run, state->at) && state->at <= by;
    if (state->ok && count->blocks > 0 && count->active < state->expect->at_least) {
        (void)snprintf(state->message, sizeof state->message, "only %u of at least %lld data servers can serve",
                       count->active, (long long)state->expect->at_least);
        state->ok = false;
        return;
    }
    if (state->ok && count->blocks > 0 && count->active < run->cluster->options.settings.replication)
        (void)snprintf(
            state->message, sizeof state->message,
            "too few data servers can serve, so blocks have only %u of %d replicas; \"at_least\" makes this fail",
            count->active, (int)run->cluster->options.settings.replication);
    if (state->ok)
        return;
    if (run->fault_last != DFS_NEVER && run->fault_last >= by) {
        (void)snprintf(state->message, sizeof state->message,
                       "the last fault starts or ends at %.3f s, so replication cannot be checked by %.3f s; choose a "
                       "later \"by\"",
                       (double)run->fault_last / 1e9, (double)by / 1e9);
        return;
    }
    if (state->obstacle != NULL) {
        (void)snprintf(state->message, sizeof state->message, "%s", state->obstacle);
        return;
    }
    if (!state->expect->all && count->blocks == 0 && !sim_copies_knows(run, state->expect->path)) {
        (void)snprintf(state->message, sizeof state->message, "no acknowledged file existed at this path");
        return;
    }
    if (count->under == 0) {
        (void)snprintf(state->message, sizeof state->message,
                       "the deadline (\"by\") is too soon after the last fault for replication to be checked; choose "
                       "a later \"by\"");
        return;
    }
    dfs_block_name(&count->first, block);
    (void)snprintf(state->message, sizeof state->message,
                   "%llu of %llu blocks are under-replicated on %u active servers; block %s of %s has %u replicas",
                   (unsigned long long)count->under, (unsigned long long)count->blocks, count->active, block,
                   count->first_of->path, count->first_copies);
}

static void decide_operation(struct state *state)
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
static dfs_time_ns window_end(const struct state *state)
{
    const dfs_time_ns to = (dfs_time_ns)state->expect->to_ns;

    return state->expect->to_seen && to <= sim_run_time(state->expects->run) ? to : DFS_NEVER;
}

static void decide_membership(struct state *state, const char *failure)
{
    if (state->ok)
        return;
    state->at = window_end(state);
    name_wanted(state, failure, state->message, sizeof state->message);
}

static void decide_count(struct state *state, uint64_t count, const char *what)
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

static uint64_t events_of(const struct state *state)
{
    if (!is_counted_by_world(state->expect))
        return state->count;
    if (!state->is_counting)
        return 0;
    return (state->is_counted ? state->counted_to : counted(state)) - state->counted_from;
}

static void decide_event(struct state *state)
{
    struct sim_run *run = state->expects->run;
    const struct sim_expect *expect = state->expect;

    decide_count(state, events_of(state), sim_event_name(expect->event));
    if (state->ok && sim_expect_awaits_events(expect, events_of(state), sim_run_time(run) + 2 * LOOK_NS))
        sim_run_unchecked(run, "window",
                          "the run ended before the window of the expectation on line %u; raise \"settle\"",
                          expect->line);
}

/* NULL: the run has left nothing of this kind unchecked. */
static const char *unchecked_text(const struct sim_run *run, const char *what)
{
    for (size_t i = 0; i < run->unchecked_count; i++) {
        if (strcmp(run->unchecked[i].what, what) == 0)
            return run->unchecked[i].text;
    }
    return NULL;
}

static void decide_lost(struct state *state)
{
    const struct sim_run *run = state->expects->run;
    const char *path = state->expect->path;
    const char *doubt = unchecked_text(run, "metadata");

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

static void decide_verified(struct state *state)
{
    const struct sim_run *run = state->expects->run;

    state->ok = run->unchecked_count == 0;
    if (!state->ok)
        (void)snprintf(state->message, sizeof state->message, "%s", run->unchecked[0].text);
}

static void decide_mirror_lag(struct state *state)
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

static void decide(struct state *state)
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
        decide_replicated(state);
        return;
    case SIM_EXPECT_READABLE:
        decide_readable(state);
        return;
    case SIM_EXPECT_OPERATION:
        decide_operation(state);
        return;
    case SIM_EXPECT_REPAIRS:
        decide_count(state, run->repair_copies,
                     run->moves.copies > 0 ? "replicas were created by repair or moved"
                                           : "replicas were created by repair");
        return;
    case SIM_EXPECT_EVENT:
        decide_event(state);
        return;
    case SIM_EXPECT_LOST:
        decide_lost(state);
        return;
    case SIM_EXPECT_OPERATIONS:
        decide_operations(state);
        return;
    case SIM_EXPECT_BALANCED:
        decide_balanced(state);
        return;
    case SIM_EXPECT_DRAINED:
        if (state->at == DFS_NEVER)
            (void)snprintf(state->message, sizeof state->message, "the run ended before the drain did");
        return;
    case SIM_EXPECT_MIRROR_LAG:
        decide_mirror_lag(state);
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
static void name_strangers(struct state *state, char *text, size_t room)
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
static void why_vacuous(struct state *state, char *text, size_t room)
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
                           unchecked_text(run, "files") != NULL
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
    case SIM_EXPECT_VERIFIED:
    case SIM_EXPECT_EVICTED:
    case SIM_EXPECT_JOINED:
    case SIM_EXPECT_OPERATION:
    case SIM_EXPECT_COUNT:
        return;
    }
}

static void decide_all(struct sim_expects *expects, bool of_audit)
{
    for (size_t i = 0; i < expects->count; i++) {
        struct state *state = &expects->states[i];
        char why[256] = "";

        if ((state->expect->kind == SIM_EXPECT_LOST || state->expect->kind == SIM_EXPECT_VERIFIED) != of_audit)
            continue;
        decide(state);
        if (state->ok && state->expect->line > 0) /* a drawn one claims nothing */
            why_vacuous(state, why, sizeof why);
        if (!state->ok)
            sim_run_verdict(expects->run, SIM_FAIL, "expectation %zu (line %u, %s): %s", i, state->expect->line,
                            sim_expect_name(state->expect->kind), state->message);
        else if (why[0] != '\0')
            sim_run_verdict(expects->run, SIM_VACUOUS,
                            "expectation %zu (line %u, %s) tests nothing, because it could not fail: %s", i,
                            state->expect->line, sim_expect_name(state->expect->kind), why);
    }
}

void sim_expects_decide(struct sim_expects *expects)
{
    decide_all(expects, false);
    if (expects->s3_failures > 0)
        sim_run_unchecked(expects->run, "s3_failures",
                          "%llu S3 requests failed that no expectation covers; add one such as "
                          "{\"operations\": \"s3\", \"succeed\": 0.9}",
                          (unsigned long long)expects->s3_failures);
    if (expects->failures > 0)
        sim_run_unchecked(expects->run, "failures",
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
static bool waits(const struct state *state, dfs_time_ns now)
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
    case SIM_EXPECT_DRAINED:
        return state->at == DFS_NEVER;
    case SIM_EXPECT_MIRROR_LAG:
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

/* A run may end before the deadline only if the replicas are still there. */
static bool is_still_replicated(struct state *state, dfs_time_ns now)
{
    if (state->expect->kind != SIM_EXPECT_REPLICATED || !state->ok || now >= (dfs_time_ns)state->expect->by_ns)
        return true;
    count_replicas(state, false);
    return state->ok;
}

static bool at_rest(struct sim_run *run, void *listener, char *why, size_t room)
{
    struct sim_expects *expects = *(struct sim_expects **)listener;
    const dfs_time_ns end = (dfs_time_ns)run->scenario->duration_ns + (dfs_time_ns)run->scenario->settle_ns;
    const dfs_time_ns now = sim_run_time(run);

    for (size_t i = 0; i < expects->count; i++) {
        struct state *state = &expects->states[i];

        if (now + LOOK_NS < end && (waits(state, now) || !is_still_replicated(state, now))) {
            (void)snprintf(why, room, "expectation %zu (%s) is still pending", i, sim_expect_name(state->expect->kind));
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

static const struct sim_hooks hooks = {
    .asked = on_asked, .answered = on_answered, .hears_s3 = true, .at_rest = at_rest, .end = on_end};

struct sim_expects *sim_expects_new(struct sim_run *run)
{
    const struct sim_scenario *scenario = run->scenario;
    struct sim_expects *expects = dfs_alloc_zero(sizeof *expects);

    expects->run = run;
    expects->count = scenario->expects_count;
    expects->states = dfs_alloc_zero_array(expects->count + 1, sizeof *expects->states);
    expects->look_from = faults_known(scenario);
    for (size_t i = 0; i < expects->count; i++) {
        struct state *state = &expects->states[i];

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
        struct state *state = &expects->states[i];

        if (state->expect->kind == SIM_EXPECT_NEVER_EVICTED)
            note_members(state);
        else if (state->expect->kind == SIM_EXPECT_REPLICATED)
            look_begin(state);
        else if (state->expect->kind == SIM_EXPECT_BALANCED)
            look_at_balance(state, run->world);
        else if (state->expect->kind == SIM_EXPECT_DRAINED)
            look_at_drains(state, run->world);
        else if (is_counted_by_world(state->expect))
            count_window(state);
        else if (state->expect->kind == SIM_EXPECT_READABLE)
            sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)state->expect->at_ns), read_begin, state);
    }
}

size_t sim_expects_count(const struct sim_expects *expects)
{
    return expects->count;
}

struct sim_expectation sim_expects_get(const struct sim_expects *expects, size_t index)
{
    DFS_ASSERT(index < expects->count);
    const struct state *state = &expects->states[index];

    return (struct sim_expectation){.ok = state->ok, .at = state->at, .message = state->message};
}
