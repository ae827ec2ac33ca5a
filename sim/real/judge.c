#include "sim/real/judge.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/report/report.h"
#include "sim/run/expect.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define UNAUDITED "no file was read back, because no metadata server was running"

/* Tells whether the logs have the event for each of these data servers within the limits, or with `wanted` false for
 * none of them at any time. */
static bool each_host(const struct sim_real_course *course, const struct sim_expect *expect, enum sim_event event,
                      bool wanted)
{
    const dfs_time_ns first = (dfs_time_ns)expect->from_ns; /* a busy machine makes no event early */
    const dfs_time_ns last = dfs_time_add((dfs_time_ns)expect->to_ns, SIM_REAL_SLACK_NS);
    struct sim_host_set hosts;

    sim_real_hosts(course->events->daemons, &expect->hosts, &hosts);
    for (uint32_t i = 2; i < 2 + (uint32_t)course->scenario->cluster.data; i++) {
        if (sim_host_set_has(&hosts, i) && sim_real_events_within(course->events, event, i - 2, wanted ? first : 0,
                                                                  wanted ? last : DFS_NEVER) != wanted)
            return false;
    }
    return true;
}

/* When the last fault ends. A fault without an end counts as over when it begins. */
static dfs_time_ns faults_end(const struct sim_scenario *scenario)
{
    dfs_time_ns last = 0;

    for (size_t i = 0; i < scenario->faults_count; i++)
        last = dfs_time_max(last, (dfs_time_ns)scenario->faults[i].at_ns + (dfs_time_ns)scenario->faults[i].for_ns);
    return last;
}

/* Blocks that are fully replicated at the end have been so since the last repair, however long the check took. */
static bool replicated(const struct sim_real_course *course, const struct sim_expect *expect,
                       struct dfs_why *ret_measured)
{
    const dfs_time_ns by = (dfs_time_ns)expect->by_ns;
    const dfs_time_ns faults_over = faults_end(course->scenario);

    if (course->scenario->faults_count > 0 && faults_over >= by) {
        dfs_why_set(ret_measured, "the last fault starts or ends at %.3f s; choose a later \"by\"",
                    (double)faults_over / 1e9);
        return false;
    }
    if (course->replicated_at == DFS_NEVER) {
        dfs_why_set(ret_measured, "full replication was not confirmed before the end of the run");
        return false;
    }
    if (course->events->repairs_last > 0)
        dfs_why_set(ret_measured, "the last repair ended at %.3f s", (double)course->events->repairs_last / 1e9);
    return course->events->repairs_last <= dfs_time_add(by, SIM_REAL_SLACK_NS);
}

static bool operation_ended(const struct sim_real_course *course, const struct sim_expect *expect)
{
    const struct sim_operation *operation = sim_real_clients_operation(course->clients, expect->id);

    for (uint32_t i = 0; operation != NULL && i < expect->statuses_count; i++) {
        if (operation->answered_at != DFS_NEVER && operation->status == expect->statuses[i])
            return true;
    }
    return false;
}

static bool counts_within(const struct sim_expect *expect, uint64_t count, const char *what,
                          struct dfs_why *ret_measured)
{
    dfs_why_set(ret_measured, "%llu %s", (unsigned long long)count, what);
    return count >= (uint64_t)expect->at_least && count <= (uint64_t)expect->at_most;
}

/* An event within the slack after either end of the window may have been late, so it counts only if it is needed. */
static uint64_t events_in_window(const struct sim_real_course *course, const struct sim_expect *expect)
{
    const dfs_time_ns from = (dfs_time_ns)expect->from_ns;
    const dfs_time_ns to = expect->to_seen ? (dfs_time_ns)expect->to_ns : DFS_NEVER;
    const uint64_t certain =
        sim_real_events_count(course->events, expect->event, from > 0 ? from + SIM_REAL_SLACK_NS : 0, to);
    const uint64_t possible =
        sim_real_events_count(course->events, expect->event, from, dfs_time_add(to, SIM_REAL_SLACK_NS));

    return certain >= (uint64_t)expect->at_least   ? certain
           : possible < (uint64_t)expect->at_least ? possible
                                                   : (uint64_t)expect->at_least;
}

static bool awaits(const struct sim_real_course *course, const struct sim_expect *expect, dfs_time_ns now)
{
    const struct sim_scenario *scenario = course->scenario;
    const dfs_time_ns late = now > SIM_REAL_SLACK_NS ? now - SIM_REAL_SLACK_NS : 0;
    const bool is_open = expect->to_seen && late <= (dfs_time_ns)expect->to_ns;

    switch ((int)expect->kind) {
    case SIM_EXPECT_EVICTED:
        return is_open && !each_host(course, expect, SIM_EVENT_EVICTED, true);
    case SIM_EXPECT_JOINED:
        return is_open && !each_host(course, expect, SIM_EVENT_JOINED, true);
    case SIM_EXPECT_EVENT:
        return sim_expect_awaits_events(expect, events_in_window(course, expect), late);
    case SIM_EXPECT_READABLE:
        return now < (dfs_time_ns)expect->at_ns;
    case SIM_EXPECT_NEVER_EVICTED:
    case SIM_EXPECT_REPLICATED:
    case SIM_EXPECT_REPAIRS:
        /* Until the leader has noticed a failure, it reports the replicas of the failed server as healthy. */
        return scenario->faults_count > 0 &&
               late < faults_end(scenario) + 2 * (dfs_duration_ns)scenario->cluster.settings.heartbeat_interval_ns;
    default:
        return false;
    }
}

bool sim_real_judge_waits(const struct sim_real_course *course, dfs_time_ns now)
{
    const struct sim_scenario *scenario = course->scenario;
    bool waits = now < (dfs_time_ns)scenario->duration_ns;

    for (size_t i = 0; i < scenario->expects_count && !waits; i++)
        waits = awaits(course, &scenario->expects[i], now);
    return waits && now < (dfs_time_ns)scenario->duration_ns + (dfs_time_ns)scenario->settle_ns;
}

/* What happened to an operation, at its time. */
struct moment {
    dfs_time_ns at;
    const struct sim_operation *operation;
    bool is_answer;
};

static int by_time(const void *a, const void *b)
{
    const struct moment *left = a;
    const struct moment *right = b;

    if (left->at != right->at)
        return left->at < right->at ? -1 : 1;
    return (int)left->is_answer - (int)right->is_answer;
}

/* Tells whether clients were served as expected. The ledger of a real run forgets no operation. */
static bool served(const struct sim_real_course *course, const struct sim_expect *expect, struct dfs_why *ret_measured,
                   struct dfs_why *ret_vacuous)
{
    const struct sim_ledger *ledger = &course->clients->ledger;
    struct moment *moments = dfs_alloc_zero_array(2 * ledger->operations_count + 1, sizeof *moments);
    struct sim_service service = {.judged = 0};
    size_t count = 0;

    for (uint64_t i = 1; i <= ledger->operations_count; i++) {
        const struct sim_operation *operation = sim_ledger_operation(ledger, i);

        if (!sim_expect_is_about(expect, operation, operation->asked_at))
            continue;
        moments[count++] = (struct moment){operation->asked_at, operation, false};
        if (operation->answered_at != DFS_NEVER)
            moments[count++] = (struct moment){operation->answered_at, operation, true};
    }
    qsort(moments, count, sizeof *moments, by_time);
    for (size_t i = 0; i < count; i++) {
        if (moments[i].is_answer)
            sim_service_answered(&service, moments[i].operation, sim_expect_within(expect), moments[i].at);
        else
            sim_service_asked(&service, moments[i].at);
    }
    dfs_free(moments);
    sim_service_end(&service, course->end);
    sim_expect_operations_vacuity(expect, &service, course->scenario->duration_ns, ret_vacuous->text,
                                  sizeof ret_vacuous->text);
    return sim_expect_served(expect, &service, ret_measured->text, sizeof ret_measured->text);
}

static bool readable(const struct sim_real_course *course, const struct sim_expect *expect,
                     struct dfs_why *ret_measured, struct dfs_why *ret_vacuous)
{
    uint64_t reads;

    if (!sim_real_clients_have_read(course->clients, expect, SIM_READABLE_WITHIN_NS + SIM_REAL_SLACK_NS, &reads,
                                    ret_measured))
        return false;
    if (reads == 0)
        dfs_why_set(expect->all ? ret_vacuous : ret_measured, "there was no acknowledged file to read");
    return reads > 0 || expect->all;
}

static bool names_data_server(const struct sim_scenario *scenario, const struct sim_expect *expect)
{
    struct sim_host_set hosts = {{0}};
    bool names = false;

    sim_host_refs_expand(&expect->hosts, sim_scenario_hosts(scenario), &hosts);
    for (uint32_t i = 0; i < (uint32_t)scenario->cluster.data; i++)
        names |= sim_host_set_has(&hosts, 2 + i);
    return names;
}

/* Says why the expectation could not fail, in the cases in which the simulator does. */
static void why_vacuous(const struct sim_real_course *course, const struct sim_expect *expect, struct dfs_why *ret_why)
{
    const bool counts = expect->kind == SIM_EXPECT_EVENT || expect->kind == SIM_EXPECT_REPAIRS;

    if (expect->kind == SIM_EXPECT_NEVER_EVICTED && !names_data_server(course->scenario, expect))
        dfs_why_set(ret_why, "only data servers can be evicted");
    else if (counts && expect->at_least == 0 && expect->at_most == INT64_MAX)
        dfs_why_set(ret_why, "\"at_least\" and \"at_most\" allow every possible count");
    else if (counts && (dfs_time_ns)expect->from_ns > course->end)
        dfs_why_set(ret_why, "the run ended before this expectation was due to be checked");
    else if ((expect->kind == SIM_EXPECT_REPLICATED || expect->kind == SIM_EXPECT_LOST) &&
             course->clients->audited + course->clients->unread == 0)
        dfs_why_set(ret_why, "%s", course->is_metadata_down ? UNAUDITED : "no file was stored");
}

static bool expected(const struct sim_real_course *course, const struct sim_expect *expect,
                     struct dfs_why *ret_measured, struct dfs_why *ret_vacuous)
{
    why_vacuous(course, expect, ret_vacuous);
    switch (expect->kind) {
    case SIM_EXPECT_EVICTED:
        return each_host(course, expect, SIM_EVENT_EVICTED, true);
    case SIM_EXPECT_JOINED:
        return each_host(course, expect, SIM_EVENT_JOINED, true);
    case SIM_EXPECT_NEVER_EVICTED:
        return each_host(course, expect, SIM_EVENT_EVICTED, false);
    case SIM_EXPECT_REPLICATED:
        return replicated(course, expect, ret_measured);
    case SIM_EXPECT_READABLE:
        return readable(course, expect, ret_measured, ret_vacuous);
    case SIM_EXPECT_OPERATION:
        return operation_ended(course, expect);
    case SIM_EXPECT_REPAIRS:
        return counts_within(expect, course->events->copies, "replicas were created by repair or moved", ret_measured);
    case SIM_EXPECT_EVENT:
        return counts_within(expect,
                             expect->event == SIM_EVENT_PUT_ACKNOWLEDGED ? course->clients->ledger.put_acknowledged
                                                                         : events_in_window(course, expect),
                             sim_event_name(expect->event), ret_measured);
    case SIM_EXPECT_LOST:
        return counts_within(expect, course->clients->unread, "files were lost", ret_measured);
    case SIM_EXPECT_OPERATIONS:
        return served(course, expect, ret_measured, ret_vacuous);
    case SIM_EXPECT_BALANCED: /* sim_real_form refuses these */
    case SIM_EXPECT_CODED:
    case SIM_EXPECT_DRAINED:
    case SIM_EXPECT_REACHES:
    case SIM_EXPECT_MIRROR_LAG:
    case SIM_EXPECT_VERIFIED:
    case SIM_EXPECT_COUNT:
        break;
    }
    dfs_unreachable("unsupported expectation type");
}

/* Judges all expectations, in the form of `run --json`. One that is not met, or could not fail, makes *verdict worse and
 * adds a line to `reason`. */
static json_t *expectations(const struct sim_real_course *course, enum sim_verdict_kind *verdict, char *reason,
                            size_t room)
{
    json_t *list = json_array();

    for (size_t i = 0; i < course->scenario->expects_count; i++) {
        const struct sim_expect *expect = &course->scenario->expects[i];
        struct dfs_why measured = {.text = ""};
        struct dfs_why vacuous = {.text = ""};
        const bool ok = expected(course, expect, &measured, &vacuous);
        const size_t used = strlen(reason);
        struct dfs_why words = measured;

        if (!ok) {
            dfs_why_set(&words, "the expectation on line %u was not met%s%s", expect->line,
                        measured.text[0] != '\0' ? ": " : "", measured.text);
            (void)snprintf(reason + used, room - used, "%s%s", used > 0 ? "\n" : "", words.text);
            *verdict = SIM_FAIL;
        } else if (vacuous.text[0] != '\0') {
            (void)snprintf(reason + used, room - used,
                           "%sthe expectation on line %u tests nothing, because it could not fail: %s",
                           used > 0 ? "\n" : "", expect->line, vacuous.text);
            *verdict = *verdict == SIM_PASS ? SIM_VACUOUS : *verdict;
        }
        (void)json_array_append_new(list, json_pack("{s:I, s:b, s:n, s:o}", "index", (json_int_t)i, "ok", ok, "at_ms",
                                                    "message",
                                                    words.text[0] == '\0' ? json_null() : json_string(words.text)));
    }
    return list;
}

/* A repeated fault took effect if it did at any of its times. */
static bool took_effect(const struct sim_real_course *course, size_t first)
{
    bool effect = course->faults->took_effect[first];

    for (size_t i = first + 1; i < course->scenario->faults_count && course->scenario->faults[i].is_again; i++)
        effect |= course->faults->took_effect[i];
    return effect;
}

/* Tells whether the run proved nothing. `reason` says why; it is unchanged when no PUT was
 * acknowledged. */
static bool is_vacuous(const struct sim_real_course *course, char *reason, size_t room)
{
    const struct sim_ledger *ledger = &course->clients->ledger;

    for (size_t i = 0; i < course->scenario->faults_count; i++) {
        const struct sim_fault *fault = &course->scenario->faults[i];

        if (fault->is_again || took_effect(course, i))
            continue;
        (void)snprintf(reason, room, "fault %zu (line %u, %s) never took effect", sim_fault_number(course->scenario, i),
                       fault->line, sim_fault_name(fault->kind));
        return true;
    }
    if (course->is_metadata_down) {
        (void)snprintf(reason, room, UNAUDITED);
        return true;
    }
    uint64_t writers = 0;
    uint64_t succeeded = 0;

    for (unsigned kind = SIM_OP_READ + 1; kind < SIM_OP_CALLS; kind++) {
        writers += ledger->asked[kind];
        succeeded += ledger->ok[kind];
    }
    if (writers > 0 && succeeded == 0) {
        (void)snprintf(reason, room, "no program succeeded in writing to a mount");
        return true;
    }
    return ledger->asked[SIM_OP_PUT] > 0 && ledger->put_acknowledged == 0;
}

json_t *sim_real_judge(const struct sim_real_course *course)
{
    const struct sim_real_events *events = course->events;
    enum sim_verdict_kind verdict = json_array_size(course->clients->violations) > 0 ? SIM_FAIL
                                    : course->stuck != NULL                          ? SIM_STUCK
                                                                                     : SIM_PASS;
    char reason[2048] = "";

    if (course->stuck != NULL)
        (void)snprintf(reason, sizeof reason, "%s", course->stuck);
    json_t *expects = expectations(course, &verdict, reason, sizeof reason);

    if (verdict == SIM_PASS && is_vacuous(course, reason, sizeof reason))
        verdict = SIM_VACUOUS;
    json_t *result = json_pack(
        "{s:s, s:I, s:s, s:s, s:I, s:I, s:I, s:O, s:o, s:o, s:O, s:{s:I, s:I, s:I}, s:{s:b}}", "scenario",
        course->scenario->name, "seed", (json_int_t)course->seed, "verdict", sim_verdict_name(verdict), "trace_hash",
        "", "virtual_ms", (json_int_t)(course->end / DFS_MILLISECONDS), "events", (json_int_t)events->count, "messages",
        (json_int_t)0, "violations", course->clients->violations, "expectations", expects, "operations",
        sim_operations_json(&course->clients->ledger), "evictions", events->evictions, "repairs", "copies",
        (json_int_t)events->copies, "bytes", (json_int_t)events->copies_bytes, "last_at_ms",
        (json_int_t)(events->copies_last / DFS_MILLISECONDS), "stats", "real", 1);

    (void)json_object_set_new(json_object_get(result, "repairs"), "first_at_ms",
                              events->copies > 0 ? json_integer((json_int_t)(events->copies_first / DFS_MILLISECONDS))
                                                 : json_null());
    (void)json_object_set_new(json_object_get(result, "stats"), "files_lost",
                              json_integer((json_int_t)course->clients->unread));
    (void)json_object_set(result, "leaders", events->leaders);
    (void)json_object_set_new(result, "without", sim_scenario_without_json(course->scenario));
    if (course->is_metadata_down)
        (void)json_object_set_new(result, "unchecked", json_pack("{s:s}", "files", UNAUDITED));
    if (reason[0] != '\0')
        (void)json_object_set_new(result, "reason", json_string(reason));
    return result;
}
