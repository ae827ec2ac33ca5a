#include "sim/nemesis/nemesis_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/scenario/transitions.h"
#include "sim/world/listen.h"

#include <stdio.h>
#include <string.h>

uint64_t sim_nemesis_draw(const struct sim_nemesis *nemesis, const char *purpose, size_t fault, uint64_t number,
                          uint64_t count)
{
    return sim_below(sim_world_draw(nemesis->run->world, purpose, (uint64_t)fault << 44 ^ number), count);
}

static uint64_t mix_hosts(uint64_t key, const struct sim_host_refs *refs)
{
    for (uint32_t i = 0; i < refs->count; i++)
        key = sim_mix(key ^ refs->refs[i].kind, refs->refs[i].index);
    return key;
}

/* The key of an injection's random draws. If two injections are equal in all, the later one gets another key. */
static uint64_t key_of(const struct sim_injection *injection)
{
    const struct sim_fault *fault = injection->fault;
    uint64_t key = sim_mix((uint64_t)fault->kind + 1, injection->at);

    key = mix_hosts(mix_hosts(mix_hosts(key, &fault->hosts), &fault->from), &fault->to);
    key = sim_mix(key, fault->message);
    dfs_list_each(at, &injection->plan->nemesis->injections)
    {
        const struct sim_injection *other = dfs_container_of_const(at, struct sim_injection, link);

        if (other != injection && other->key == key)
            key = sim_mix(key, 1);
    }
    return key;
}

uint64_t sim_injection_draw(const struct sim_injection *injection, const char *purpose, uint64_t number, uint64_t count)
{
    const uint64_t key = sim_world_draw(injection->plan->nemesis->run->world, purpose, injection->key);

    return sim_below(sim_prf(key, 0, number), count);
}

/* Accounts ----------------------------------------------------------------------------------------------------------------- */

/* Whether the fault is a link that only loses, delays or reorders messages. The server behind it still works. */
static bool is_gray(const struct sim_injection *injection)
{
    return injection->plan->fault->kind == SIM_FAULT_LINK && injection->fault->network.loss_ppb < (int64_t)SIM_PPB_ONE;
}

void sim_injection_touch(struct sim_injection *injection, uint32_t host)
{
    struct sim_touch *touch = &injection->plan->nemesis->touches[host];

    if (sim_host_set_has(&injection->touched, host))
        return;
    sim_host_set_add(&injection->touched, host);
    sim_host_set_add(&injection->ever_touched, host);
    touch->in_force++;
    touch->gray += is_gray(injection);
}

static void untouch(struct sim_injection *injection)
{
    struct sim_nemesis *nemesis = injection->plan->nemesis;

    for (uint32_t i = 0; i < nemesis->places_count; i++) {
        if (!sim_host_set_has(&injection->touched, i))
            continue;
        nemesis->touches[i].in_force--;
        nemesis->touches[i].gray -= is_gray(injection);
        nemesis->touches[i].last_end = sim_world_now(nemesis->run->world);
    }
    memset(&injection->touched, 0, sizeof injection->touched);
}

void sim_injection_effect(struct sim_injection *injection, struct sim_host *host)
{
    injection->plan->effect++;
    injection->effect++;
    sim_tell_fault(injection->plan->nemesis->run, injection->plan->index, injection->fault, host, true);
}

/* Later violations may be due to this fault, so they name its line in the scenario. A random fault has the line of its
 * `random`. */
static void line_of_fault(const struct sim_planned *plan)
{
    plan->nemesis->run->line = plan->fault->line;
    plan->nemesis->run->line_is_mix = false;
}

static void fault_over(struct sim_nemesis *nemesis)
{
    nemesis->run->fault_last = sim_run_time(nemesis->run);
}

void sim_nemesis_note_fault(struct sim_nemesis *nemesis, const struct sim_host *host, bool begins)
{
    const uint32_t place = sim_run_host_number(nemesis->run, host);

    if (place == UINT32_MAX)
        return;
    struct sim_touch *touch = &nemesis->touches[place];

    if (begins) {
        touch->in_force++;
        return;
    }
    DFS_ASSERT(touch->in_force > 0);
    touch->in_force--;
    touch->last_end = sim_world_now(nemesis->run->world);
}

static bool has_ended_lately(const struct sim_nemesis *nemesis, const struct sim_touch *touch, dfs_duration_ns lately)
{
    return touch->last_end != DFS_NEVER && sim_world_now(nemesis->run->world) - touch->last_end < lately;
}

static bool is_touched(const struct sim_nemesis *nemesis, uint32_t place, dfs_duration_ns lately)
{
    const struct sim_touch *touch = &nemesis->touches[place];

    return touch->in_force > 0 || has_ended_lately(nemesis, touch, lately);
}

bool sim_nemesis_touches(const struct sim_nemesis *nemesis, uint32_t host, dfs_duration_ns lately)
{
    return !sim_host_is_up(sim_run_host(nemesis->run, host)) || is_touched(nemesis, host, lately);
}

bool sim_nemesis_touches_metadata(const struct sim_nemesis *nemesis, dfs_duration_ns lately)
{
    const struct sim_run *run = nemesis->run;
    const struct sim_host_counts counts = sim_scenario_hosts(run->scenario);

    if (run->cluster->log == NULL)
        return sim_nemesis_touches(nemesis, 1, lately);
    for (uint32_t i = 0; i < sim_metas_count(counts); i++) {
        if ((lately > 0 || sim_cluster_meta_node(run->cluster, i)->host == sim_cluster_meta_host(run->cluster)) &&
            sim_nemesis_touches(nemesis, sim_host_meta(counts, i), lately))
            return true;
    }
    for (uint32_t i = 0; i < sim_journal_places(counts); i++) {
        if (is_touched(nemesis, sim_host_journal(counts) + i, lately))
            return true;
    }
    return false;
}

static uint32_t count_slowing(const struct sim_nemesis *nemesis, uint32_t host)
{
    uint32_t count = 0;

    dfs_list_each(at, &nemesis->injections)
    {
        const struct sim_injection *injection = dfs_container_of_const(at, struct sim_injection, link);
        const enum sim_fault_kind kind = injection->fault->kind;

        if (kind == SIM_FAULT_DISK_SLOW || kind == SIM_FAULT_SYNC_SLOW)
            count += !injection->undone && sim_host_set_has(&injection->touched, host);
    }
    return count;
}

bool sim_nemesis_only_slows_metadata(const struct sim_nemesis *nemesis, dfs_duration_ns lately)
{
    const struct sim_run *run = nemesis->run;
    const struct sim_host_counts counts = sim_scenario_hosts(run->scenario);

    for (uint32_t i = 0; i < sim_metas_count(counts); i++) {
        const uint32_t host = sim_host_meta(counts, i);
        const struct sim_touch *touch = &nemesis->touches[host];

        if (!sim_host_is_up(sim_run_host(run, host)) || touch->in_force > count_slowing(nemesis, host) ||
            has_ended_lately(nemesis, touch, lately))
            return false;
    }
    for (uint32_t i = 0; run->cluster->log != NULL && i < sim_journal_places(counts); i++) {
        if (is_touched(nemesis, sim_host_journal(counts) + i, lately))
            return false;
    }
    return true;
}

bool sim_nemesis_destroyed_metadata(const struct sim_nemesis *nemesis)
{
    return nemesis->run->cluster->log == NULL && sim_host_set_has(&nemesis->run->destroyed, 1);
}

bool sim_nemesis_may_have_lost_changes(const struct sim_nemesis *nemesis)
{
    const struct sim_ledger *ledger = &nemesis->run->ledger;

    return (ledger->forgets && ledger->revoked_at != 0) || sim_nemesis_was_outdated(nemesis, 0) ||
           sim_nemesis_destroyed_metadata(nemesis);
}

static bool filters_messages(enum sim_fault_kind kind)
{
    return kind == SIM_FAULT_DROP || kind == SIM_FAULT_DUPLICATE || kind == SIM_FAULT_DELAY ||
           kind == SIM_FAULT_CORRUPT;
}

/* Injections -------------------------------------------------------------------------------------------------------------------- */

static void injection_free(struct sim_injection *injection)
{
    dfs_list_remove(&injection->link);
    dfs_list_remove(&injection->rule);
    dfs_free(injection->affected);
    dfs_free(injection);
}

void sim_injection_over(struct sim_injection *injection)
{
    if (injection->undone)
        return;
    injection->undone = true;
    injection->ended_at = sim_world_now(injection->plan->nemesis->run->world);
    line_of_fault(injection->plan);
    sim_injection_end(injection);
    untouch(injection);
    if (injection->fault->for_ns > 0 || filters_messages(injection->fault->kind))
        fault_over(injection->plan->nemesis);
    sim_tell_fault(injection->plan->nemesis->run, injection->plan->index, injection->fault, NULL, false);
}

static void end_now(void *arg, struct sim_world *world)
{
    (void)world;
    sim_injection_over(arg);
}

struct sim_injection *sim_planned_fire(struct sim_planned *plan, const struct sim_fault *drawn)
{
    struct sim_nemesis *nemesis = plan->nemesis;
    struct sim_injection *injection = dfs_alloc_zero(sizeof *injection);

    injection->plan = plan;
    injection->drawn = drawn != NULL ? *drawn : *plan->fault;
    const bool has_role = sim_nemesis_resolve_roles(nemesis, &injection->drawn);

    injection->fault = drawn != NULL || has_role ? &injection->drawn : plan->fault;
    injection->at = sim_run_time(nemesis->run);
    dfs_list_init(&injection->rule);
    dfs_list_push(&nemesis->injections, &injection->link);
    nemesis->run->has_restored |= injection->fault->restored;
    injection->key = key_of(injection);
    plan->fired = true;
    sim_planned_note_start(plan);
    if (!sim_fault_is_harmless(injection->fault->kind))
        fault_over(nemesis); /* a fault without an end counts as over when it begins */
    line_of_fault(plan);
    if (injection->fault->changes.count > 0)
        sim_injection_each_host(injection, &injection->fault->hosts, sim_injection_configure);
    sim_injection_begin(injection);
    if (injection->fault->for_ns > 0)
        sim_world_call(nemesis->run->world,
                       sim_world_now(nemesis->run->world) + (dfs_duration_ns)injection->fault->for_ns, end_now,
                       injection);
    return injection;
}

static void fire_now(void *arg, struct sim_world *world)
{
    struct sim_planned *plan = arg;

    (void)world;
    if (plan->nemesis->calm && plan->fault->kind != SIM_FAULT_RESTART)
        return;
    if (plan->nemesis->stopped)
        return;
    if (plan->fault->in_turn_seen)
        sim_planned_in_turn(plan);
    else
        (void)sim_planned_fire(plan, NULL);
}

void sim_nemesis_calm(struct sim_nemesis *nemesis)
{
    nemesis->calm = true;
}

void sim_nemesis_begin_fault(struct sim_nemesis *nemesis, size_t index, const struct sim_fault *fault)
{
    DFS_ASSERT(index < nemesis->planned_count);
    (void)sim_planned_fire(&nemesis->planned[index], fault);
}

struct sim_injection *sim_nemesis_inject(struct sim_nemesis *nemesis, const struct sim_fault *fault)
{
    const dfs_time_ns fault_last = nemesis->run->fault_last;
    struct sim_injection *injection = sim_planned_fire(&nemesis->planned[nemesis->planned_count], fault);

    DFS_ASSERT(fault->for_ns == 0);
    nemesis->run->fault_last = fault_last;
    return injection;
}

void sim_nemesis_withdraw(struct sim_injection *injection)
{
    sim_injection_over(injection);
}

/* Triggers ------------------------------------------------------------------------------------------------------------------ */

static bool is_about(const struct sim_nemesis *nemesis, const struct sim_host_refs *refs, struct sim_host *host)
{
    struct sim_host_set set = {{0}};
    const uint32_t number = host != NULL ? sim_run_host_number(nemesis->run, host) : UINT32_MAX;

    if (refs->count == 0)
        return true;
    if (number == UINT32_MAX)
        return false;
    sim_nemesis_hosts_now(nemesis, refs, &set);
    return sim_host_set_has(&set, number);
}

static void triggered(struct sim_planned *plan)
{
    const struct sim_fault *fault = plan->fault;
    struct sim_run *run = plan->nemesis->run;

    plan->trigger_seen++;
    if (plan->trigger_seen < (uint64_t)fault->on.nth || (plan->trigger_seen > (uint64_t)fault->on.nth && !fault->every))
        return;
    sim_world_call(run->world, sim_world_now(run->world) + (dfs_duration_ns)fault->after_ns, fire_now, plan);
}

void sim_nemesis_event(struct sim_nemesis *nemesis, enum sim_event event, struct sim_host *host)
{
    if (nemesis->stopped)
        return;
    for (size_t i = 0; i < nemesis->planned_count; i++) {
        struct sim_planned *plan = &nemesis->planned[i];

        if (plan->fault->triggered && plan->fault->on.event == event && is_about(nemesis, &plan->fault->on.host, host))
            triggered(plan);
    }
}

void sim_nemesis_transition(struct sim_nemesis *nemesis, struct sim_host *host, const struct dfs_trace *trace)
{
    for (size_t i = 0; i < nemesis->planned_count && !nemesis->stopped; i++) {
        struct sim_planned *plan = &nemesis->planned[i];
        const struct sim_trigger *on = &plan->fault->on;

        if (plan->fault->triggered && on->event == SIM_EVENT_TRANSITION &&
            sim_transition_matches(on, trace->text, trace->text2, trace->text3) && is_about(nemesis, &on->host, host))
            triggered(plan);
    }
}

void sim_nemesis_mark(struct sim_nemesis *nemesis, struct sim_host *host, enum dfs_mark_name mark)
{
    if (nemesis->run->zero == DFS_NEVER)
        return;
    (void)sim_run_mark(nemesis->run, mark, true);
    for (size_t i = 0; i < nemesis->planned_count && !nemesis->stopped; i++) {
        struct sim_planned *plan = &nemesis->planned[i];
        const struct sim_trigger *on = &plan->fault->on;
        const bool waits_for_marks = plan->fault->triggered && on->event == SIM_EVENT_MARK;

        if (waits_for_marks && strcmp(on->mark, sim_mark_name(mark)) == 0 && is_about(nemesis, &on->host, host))
            triggered(plan);
    }
}

void sim_nemesis_message(struct sim_nemesis *nemesis, uint32_t number, struct sim_host *from, struct sim_host *to)
{
    for (size_t i = 0; i < nemesis->planned_count; i++) {
        struct sim_planned *plan = &nemesis->planned[i];
        const struct sim_trigger *on = &plan->fault->on;

        if (plan->fault->triggered && on->event == SIM_EVENT_MESSAGE && (on->message == 0 || on->message == number) &&
            is_about(nemesis, &on->from, from) && is_about(nemesis, &on->to, to))
            triggered(plan);
    }
}

static void on_log(struct sim_run *run, void *state, const struct sim_log_event *event)
{
    struct sim_nemesis *nemesis = *(struct sim_nemesis **)state;

    if (nemesis->stopped || run->zero == DFS_NEVER)
        return;
    for (size_t i = 0; i < nemesis->planned_count; i++) {
        struct sim_planned *plan = &nemesis->planned[i];
        const struct sim_trigger *on = &plan->fault->on;

        if (!plan->fault->triggered || on->event != SIM_EVENT_JOURNAL_OPERATION)
            continue;
        const int verb = sim_trigger_log_verb(on->operation);

        if ((verb < 0 || verb == (int)event->op->verb) && is_about(nemesis, &on->host, event->host))
            triggered(plan);
    }
}

static void on_disk(struct sim_run *run, void *state, const struct sim_disk_event *event)
{
    struct sim_nemesis *nemesis = *(struct sim_nemesis **)state;

    if (nemesis->stopped || run->zero == DFS_NEVER)
        return;
    for (size_t i = 0; i < nemesis->planned_count; i++) {
        struct sim_planned *plan = &nemesis->planned[i];
        const struct sim_trigger *on = &plan->fault->on;

        if (plan->fault->triggered && on->event == SIM_EVENT_DISK_OPERATION &&
            (on->operation == 0 || on->operation == 1 + (int)event->op->verb) &&
            is_about(nemesis, &on->host, event->host))
            triggered(plan);
    }
}

/* A fault that makes a machine slow or its clock wrong may begin while the host is down. It has its effect now. */
static void on_started(struct sim_nemesis *nemesis, uint32_t number, struct sim_host *host)
{
    dfs_list_each(at, &nemesis->injections)
    {
        struct sim_injection *injection = dfs_container_of(at, struct sim_injection, link);

        if (!injection->undone && injection->plan->effect == 0 && sim_host_set_has(&injection->touched, number) &&
            (injection->fault->kind == SIM_FAULT_SLOW || injection->fault->kind == SIM_FAULT_CLOCK))
            sim_injection_effect(injection, host);
    }
}

/* Notes that a host has started, or that one which was told to leave has stopped. */
static void on_host(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    struct sim_nemesis *nemesis = *(struct sim_nemesis **)state;
    const uint32_t number = sim_run_host_number(run, host);

    if (number != UINT32_MAX && change == SIM_HOST_STARTED) {
        nemesis->touches[number].started_at = sim_world_now(run->world);
        on_started(nemesis, number, host);
    }
    if (number == UINT32_MAX || (change != SIM_HOST_STOPPED && change != SIM_HOST_CRASHED))
        return;
    sim_host_set_remove(&nemesis->leavers, number);
}

/* Metadata has changed a file. */
static void on_change(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)run;
    (void)host;
    (void)trace;
    sim_nemesis_changed(*(struct sim_nemesis **)state);
}

/* Life ------------------------------------------------------------------------------------------------------------------------ */

static bool needs_captures(enum sim_fault_kind kind)
{
    return kind == SIM_FAULT_FORGE || kind == SIM_FAULT_REPLAY;
}

struct sim_nemesis *sim_nemesis_new(struct sim_run *run)
{
    enum {
        CHANGES = 1 << DFS_TRACE_COMMITTED | 1 << DFS_TRACE_REMOVED | 1 << DFS_TRACE_MOVED | 1 << DFS_TRACE_LINKED |
                  1 << DFS_TRACE_UNLINKED | 1 << DFS_TRACE_EXCHANGED
    };
    static const struct sim_hooks with_disk = {.disk_submitted = on_disk,
                                               .log_happened = on_log,
                                               .host_changed = on_host,
                                               .traces = CHANGES,
                                               .trace = on_change};
    static const struct sim_hooks without_disk = {
        .log_happened = on_log, .host_changed = on_host, .traces = CHANGES, .trace = on_change};
    static const struct sim_fault injected; /* the plan of all that sim_nemesis_inject begins */
    const struct sim_scenario *scenario = run->scenario;
    struct sim_nemesis *nemesis = dfs_alloc_zero(sizeof *nemesis);
    bool disk = false;

    nemesis->run = run;
    nemesis->planned_count = scenario->faults_count;
    nemesis->planned = dfs_alloc_zero_array(nemesis->planned_count + 1, sizeof *nemesis->planned);
    nemesis->planned[nemesis->planned_count] =
        (struct sim_planned){.nemesis = nemesis, .fault = &injected, .index = nemesis->planned_count};
    nemesis->hosts_count = sim_hosts_count(sim_scenario_hosts(scenario));
    nemesis->places_count = sim_places_count(sim_scenario_hosts(scenario));
    nemesis->touches = dfs_alloc_zero_array(nemesis->places_count, sizeof *nemesis->touches);
    for (uint32_t i = 0; i < nemesis->places_count; i++)
        nemesis->touches[i].last_end = DFS_NEVER;
    dfs_list_init(&nemesis->injections);
    dfs_list_init(&nemesis->rules);
    dfs_list_init(&nemesis->moments);
    dfs_list_init(&nemesis->turns);
    for (size_t i = 0; i < nemesis->planned_count; i++) {
        const struct sim_fault *fault = &scenario->faults[i];

        nemesis->planned[i] = (struct sim_planned){.nemesis = nemesis, .fault = fault, .index = i};
        disk = disk || (fault->triggered && fault->on.event == SIM_EVENT_DISK_OPERATION);
        nemesis->filters = nemesis->filters || filters_messages(fault->kind) ||
                           (fault->triggered && fault->on.event == SIM_EVENT_MESSAGE);
        nemesis->captures_on = nemesis->captures_on || needs_captures(fault->kind);
        for (uint32_t kind = 0; kind < SIM_FAULT_COUNT && fault->kind == SIM_FAULT_RANDOM; kind++) {
            if (!sim_fault_kinds_have(fault->random.kinds, (enum sim_fault_kind)kind))
                continue;
            nemesis->filters = nemesis->filters || filters_messages((enum sim_fault_kind)kind);
            nemesis->captures_on = nemesis->captures_on || needs_captures((enum sim_fault_kind)kind);
        }
    }
    *(struct sim_nemesis **)sim_listeners_add_owned(run, "nemesis", disk ? &with_disk : &without_disk, sizeof(void *)) =
        nemesis;
    nemesis->records = sim_fault_records_new(run);
    sim_nemesis_observe(nemesis);
    sim_backups_listen(nemesis);
    return nemesis;
}

void sim_nemesis_free(struct sim_nemesis *nemesis)
{
    struct dfs_list *at;

    if (nemesis == NULL)
        return;
    while ((at = dfs_list_first(&nemesis->injections)) != NULL)
        injection_free(dfs_container_of(at, struct sim_injection, link));
    sim_nemesis_moments_free(nemesis);
    sim_nemesis_turns_free(nemesis);
    sim_nemesis_control_free(nemesis);
    for (size_t i = 0; i < nemesis->copies_count; i++)
        dfs_free(nemesis->copies_nodes[i]);
    for (size_t i = 0; i < nemesis->planned_count; i++)
        sim_log_snapshot_free(nemesis->planned[i].snapshot);
    dfs_free(nemesis->disk_copies);
    sim_backups_free(nemesis->backups);
    dfs_free(nemesis->settings);
    dfs_free(nemesis->captures);
    dfs_free(nemesis->touches);
    dfs_free(nemesis->planned);
    dfs_free(nemesis);
}

void sim_nemesis_begin(struct sim_nemesis *nemesis)
{
    struct sim_run *run = nemesis->run;

    sim_nemesis_backups(nemesis);
    sim_nemesis_snapshots(nemesis);
    for (size_t i = 0; i < nemesis->planned_count; i++) {
        struct sim_planned *plan = &nemesis->planned[i];

        if (plan->fault->kind == SIM_FAULT_RANDOM)
            sim_planned_random(plan);
        else if (!plan->fault->triggered && plan->fault->at_ns <= run->scenario->duration_ns)
            sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)plan->fault->at_ns), fire_now, plan);
    }
}

static bool counts_disk_operations(enum sim_fault_kind kind)
{
    return kind == SIM_FAULT_DISK_ERROR || kind == SIM_FAULT_SYNC_ERROR || kind == SIM_FAULT_DISK_STALE ||
           kind == SIM_FAULT_DISK_MISDIRECT || kind == SIM_FAULT_JOURNAL;
}

/* Whether the fault has an end of its own, by time or by count. */
static bool has_end(const struct sim_fault *fault)
{
    if (fault->for_ns > 0)
        return true;
    return (filters_messages(fault->kind) || counts_disk_operations(fault->kind)) &&
           (fault->count > 0 || fault->nth > 0);
}

void sim_nemesis_stop(struct sim_nemesis *nemesis)
{
    nemesis->stopped = true;
    dfs_list_each(at, &nemesis->injections)
    {
        struct sim_injection *injection = dfs_container_of(at, struct sim_injection, link);

        if (has_end(injection->fault))
            sim_injection_over(injection);
    }
}

void sim_nemesis_job_ended(struct sim_nemesis *nemesis)
{
    nemesis->has_job_ended = true;
}

static void each_begun(const struct sim_nemesis *nemesis, bool of_scenario,
                       void (*each)(void *arg, const struct sim_begun_fault *begun), void *arg)
{
    dfs_list_each(at, &nemesis->injections)
    {
        const struct sim_injection *injection = dfs_container_of(at, struct sim_injection, link);
        const struct sim_begun_fault begun = {.index = injection->plan->index,
                                              .fault = injection->fault,
                                              .at = injection->at,
                                              .effect = injection->effect + sim_injection_hits(injection)};

        if (of_scenario ? begun.index < nemesis->planned_count : !sim_fault_is_harmless(begun.fault->kind))
            each(arg, &begun);
    }
}

void sim_nemesis_each_of_any_kind(const struct sim_nemesis *nemesis,
                                  void (*each)(void *arg, const struct sim_begun_fault *begun), void *arg)
{
    each_begun(nemesis, true, each, arg);
}

void sim_nemesis_each(const struct sim_nemesis *nemesis, void (*each)(void *arg, const struct sim_begun_fault *begun),
                      void *arg)
{
    each_begun(nemesis, false, each, arg);
}

struct sim_nemesis_account sim_nemesis_account(const struct sim_nemesis *nemesis, size_t index)
{
    struct sim_nemesis_account account = {.begun = false};

    dfs_list_each(at, &nemesis->injections)
    {
        const struct sim_injection *injection = dfs_container_of(at, struct sim_injection, link);

        if (injection->plan->index != index)
            continue;
        account.begun = true;
        account.effect += injection->effect + sim_injection_hits(injection);
    }
    return account;
}
