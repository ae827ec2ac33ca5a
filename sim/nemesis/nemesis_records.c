/* What each fault that a scenario file names has really done, for the result. */
#include "sim/nemesis/nemesis_internal.h"

#include "sim/model/service.h"
#include "sim/nemesis/features.h"
#include "sim/world/listen.h"
#include "sim/replicas/copies.h"

struct record {
    size_t index;              /* of the fault's first repetition */
    struct sim_host_set hosts; /* at which it had an effect */
    uint64_t starts;
    uint64_t ends;
    dfs_time_ns began_at; /* the first time */
    dfs_time_ns ended_at; /* the last time */
    uint64_t succeeded;   /* of the operations that ran while it was in force */
    uint64_t failed;
    bool was_met; /* by an operation of the disk that it changes */
};

struct sim_fault_records {
    size_t count;
    struct record at[]; /* in the scenario's order */
};

static bool has_record(const struct sim_fault *fault)
{
    return fault->line > 0 && fault->kind != SIM_FAULT_RANDOM;
}

/* NULL: the fault with this index has none. */
static struct record *record_of(const struct sim_run *run, struct sim_fault_records *records, size_t index)
{
    size_t low = 0;

    if (index >= run->scenario->faults_count || !has_record(&run->scenario->faults[index]))
        return NULL;
    for (size_t high = records->count; high - low > 1;) {
        const size_t middle = low + (high - low) / 2;

        *(records->at[middle].index <= index ? &low : &high) = middle;
    }
    return &records->at[low];
}

void sim_planned_note_start(const struct sim_planned *plan)
{
    struct record *record = record_of(plan->nemesis->run, plan->nemesis->records, plan->index);

    if (record != NULL && record->starts++ == 0)
        record->began_at = sim_run_time(plan->nemesis->run);
}

static void on_fault(struct sim_run *run, void *records, size_t index, const struct sim_fault *fault,
                     struct sim_host *host, bool begins)
{
    struct record *record = record_of(run, records, index);
    const uint32_t number = host != NULL ? sim_run_host_number(run, host) : UINT32_MAX;

    (void)fault;
    if (record != NULL && !begins) {
        record->ends++;
        record->ended_at = sim_run_time(run);
    } else if (record != NULL && number != UINT32_MAX) {
        sim_host_set_add(&record->hosts, number);
    }
}

static void on_answered(struct sim_run *run, void *state, const struct sim_operation *operation,
                        const struct dfs_client_result *result)
{
    struct sim_fault_records *records = state;

    (void)result;
    if (records->count == 0 || operation->audit)
        return;
    const enum sim_outcome outcome = sim_operation_outcome(operation);

    for (struct record *record = records->at; record < records->at + records->count; record++) {
        const bool has_overlapped =
            record->starts > record->ends ||
            (record->ends > 0 && sim_run_world_time(run, record->ended_at) > operation->asked_at);

        record->succeeded += has_overlapped && outcome == SIM_OUTCOME_SUCCESS;
        record->failed += has_overlapped && outcome == SIM_OUTCOME_FAILURE;
    }
}

static bool changes_disk(enum sim_fault_kind kind)
{
    return kind == SIM_FAULT_DISK_FULL || kind == SIM_FAULT_DISK_SLOW || kind == SIM_FAULT_SYNC_SLOW ||
           kind == SIM_FAULT_DISK_VANISH;
}

/* An operation counts when it is submitted and when it ends, because it may outlast the fault. */
static bool meets(enum sim_fault_kind kind, const struct sim_disk_event *event)
{
    const enum dfs_disk_verb verb = event->done != NULL ? event->done->verb : event->op->verb;

    if (kind == SIM_FAULT_DISK_FULL)
        return verb == DFS_DISK_SPACE || (event->done != NULL && event->done->status == DFS_NO_SPACE);
    return kind != SIM_FAULT_SYNC_SLOW || verb == DFS_DISK_SYNC || verb == DFS_DISK_SYNC_DIR;
}

static void on_disk(struct sim_run *run, void *state, const struct sim_disk_event *event)
{
    struct sim_fault_records *records = state;
    const uint32_t number = sim_run_host_number(run, event->host);

    for (struct record *record = records->at; record < records->at + records->count && number != UINT32_MAX; record++) {
        const bool is_in_force = record->starts > record->ends || record->ended_at == sim_run_time(run);

        record->was_met |= is_in_force && sim_host_set_has(&record->hosts, number) &&
                           meets(run->scenario->faults[record->index].kind, event);
    }
}

static bool follows_drain(const struct sim_nemesis *nemesis, const struct record *undrain)
{
    const struct sim_fault_records *records = nemesis->records;

    for (const struct record *record = records->at; record < records->at + records->count; record++) {
        for (uint32_t i = 0; i < sim_hosts_count(sim_scenario_hosts(nemesis->run->scenario)); i++) {
            if (nemesis->run->scenario->faults[record->index].kind == SIM_FAULT_DRAIN &&
                sim_host_set_has(&record->hosts, i) && sim_host_set_has(&undrain->hosts, i))
                return true;
        }
    }
    return false;
}

const char *sim_planned_idle_words(const struct sim_planned *plan)
{
    const struct record *record = record_of(plan->nemesis->run, plan->nemesis->records, plan->index);

    if (record != NULL && changes_disk(plan->fault->kind) && !record->was_met)
        return "no disk operation met the fault";
    if (record != NULL && plan->fault->kind == SIM_FAULT_UNDRAIN && !follows_drain(plan->nemesis, record))
        return "no fault drains this server";
    if (plan->fault->kind == SIM_FAULT_STORAGE && plan->fault->label == DFS_LABEL_CODED &&
        !sim_copies_has_shards(plan->nemesis->run))
        return "no block was coded; " SIM_CODING_NEEDS;
    return NULL;
}

struct sim_fault_records *sim_fault_records_new(struct sim_run *run)
{
    static const struct sim_hooks hooks = {.fault = on_fault, .answered = on_answered, .hears_s3 = true};
    static const struct sim_hooks disk_hooks = {.disk_submitted = on_disk, .disk_done = on_disk};
    const struct sim_scenario *scenario = run->scenario;
    bool has_disk_fault = false;
    size_t count = 0;

    for (size_t i = 0; i < scenario->faults_count; i++)
        count += has_record(&scenario->faults[i]) && !scenario->faults[i].is_again;
    struct sim_fault_records *records =
        sim_listeners_add_owned(run, "fault_records", &hooks, sizeof *records + count * sizeof records->at[0]);

    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (has_record(&scenario->faults[i]) && !scenario->faults[i].is_again)
            records->at[records->count++].index = i;
        has_disk_fault |= has_record(&scenario->faults[i]) && changes_disk(scenario->faults[i].kind);
    }
    if (has_disk_fault)
        sim_run_listen(run, "disk_records", &disk_hooks, records);
    return records;
}

static json_t *record_json(const struct sim_run *run, const struct record *record)
{
    const struct sim_fault *fault = &run->scenario->faults[record->index];
    json_t *hosts = json_array();
    struct sim_host_set named = record->hosts;

    if (fault->kind == SIM_FAULT_HAND_OVER && !sim_host_ref_is_role(fault->hosts.refs[0])) { /* not the former leader */
        named = (struct sim_host_set){{0}};
        sim_host_refs_expand(&fault->hosts, sim_scenario_hosts(run->scenario), &named);
    }
    for (uint32_t i = 0; i < sim_hosts_count(sim_scenario_hosts(run->scenario)); i++) {
        if (sim_host_set_has(&named, i) && fault->kind != SIM_FAULT_STORAGE)
            (void)json_array_append_new(hosts, json_string(sim_host_name(sim_run_host(run, i))));
    }
    json_t *item = json_pack("{s:i, s:s, s:o, s:I, s:I, s:I}", "line", (int)fault->line, "kind",
                             sim_fault_name(fault->kind), "hosts", hosts, "times", (json_int_t)record->starts,
                             "succeeded", (json_int_t)record->succeeded, "failed", (json_int_t)record->failed);

    if (fault->kind == SIM_FAULT_STORAGE)
        (void)json_object_set_new(item, "label", json_string(sim_label_name(fault->label)));
    if (record->starts > 0 && sim_fault_is_trouble(fault->kind) && sim_scenario_may_code(run->scenario))
        (void)json_object_set_new(item, "coded_blocks",
                                  json_integer((json_int_t)sim_features_coded_at(run, record->index)));
    if (record->starts > 0)
        (void)json_object_set_new(item, "from_ms", json_integer((json_int_t)(record->began_at / DFS_MILLISECONDS)));
    if (fault->for_ns > 0 && record->ends > 0)
        (void)json_object_set_new(item, "to_ms", json_integer((json_int_t)(record->ended_at / DFS_MILLISECONDS)));
    return item;
}

json_t *sim_nemesis_faults_json(const struct sim_nemesis *nemesis)
{
    json_t *items = json_array();

    for (size_t i = 0; i < nemesis->records->count; i++)
        (void)json_array_append_new(items, record_json(nemesis->run, &nemesis->records->at[i]));
    return items;
}
