#include "sim/run/fault_records.h"

#include "sim/nemesis/nemesis.h"
#include "sim/world/listen.h"

struct record {
    size_t index;              /* of the fault's first repetition */
    struct sim_host_set hosts; /* at which it had an effect */
    dfs_time_ns ended_at;      /* the last time; 0: never */
};

struct sim_fault_records {
    size_t count;
    struct record at[]; /* in the scenario's order */
};

static bool has_record(const struct sim_fault *fault)
{
    return fault->line > 0 && fault->kind != SIM_FAULT_RANDOM;
}

/* The place of the last record that begins at or before this fault. */
static size_t place_of(const struct sim_fault_records *records, size_t index)
{
    size_t low = 0;

    for (size_t high = records->count; high - low > 1;) {
        const size_t middle = low + (high - low) / 2;

        *(records->at[middle].index <= index ? &low : &high) = middle;
    }
    return low;
}

static void on_fault(struct sim_run *run, void *state, size_t index, const struct sim_fault *fault,
                     struct sim_host *host, bool begins)
{
    struct sim_fault_records *records = state;

    (void)fault;
    if (index >= run->scenario->faults_count || !has_record(&run->scenario->faults[index]))
        return;
    struct record *record = &records->at[place_of(records, index)];
    const uint32_t number = host != NULL ? sim_run_host_number(run, host) : UINT32_MAX;

    if (!begins)
        record->ended_at = sim_run_time(run);
    else if (number != UINT32_MAX)
        sim_host_set_add(&record->hosts, number);
}

struct sim_fault_records *sim_fault_records_new(struct sim_run *run)
{
    static const struct sim_hooks hooks = {.fault = on_fault};
    const struct sim_scenario *scenario = run->scenario;
    size_t count = 0;

    for (size_t i = 0; i < scenario->faults_count; i++)
        count += has_record(&scenario->faults[i]) && !scenario->faults[i].is_again;
    struct sim_fault_records *records =
        sim_listeners_add_owned(run, "fault_records", &hooks, sizeof *records + count * sizeof records->at[0]);

    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (has_record(&scenario->faults[i]) && !scenario->faults[i].is_again)
            records->at[records->count++].index = i;
    }
    return records;
}

/* The last of several repetitions may be cut, and so may a fault that ends after some messages anyway. */
static void note_cut(void *arg, const struct sim_begun_fault *begun)
{
    struct sim_run *run = arg;
    const struct sim_fault *fault = begun->fault;
    const dfs_time_ns end = (dfs_time_ns)run->scenario->duration_ns;
    const bool is_written =
        begun->index < run->scenario->faults_count && has_record(&run->scenario->faults[begun->index]);
    const bool may_be_cut = fault->is_again || fault->every || fault->count > 0 || fault->nth > 0;

    if (is_written && !may_be_cut && fault->for_ns > 0 && begun->at + (dfs_duration_ns)fault->for_ns > end)
        sim_run_unchecked(run, "fault_length",
                          "fault %zu (line %u, %s) lasted %.3f s instead of %.3f s; use a longer \"duration\"",
                          begun->index, fault->line, sim_fault_name(fault->kind),
                          (double)(end - dfs_time_min(begun->at, end)) / 1e9, (double)fault->for_ns / 1e9);
}

void sim_fault_records_judge(struct sim_run *run)
{
    sim_nemesis_each(run->nemesis, note_cut, run);
}

struct listing {
    const struct sim_run *run;
    json_t *items; /* one for each record */
};

static void count_beginning(void *arg, const struct sim_begun_fault *begun)
{
    const struct listing *listing = arg;
    const struct sim_scenario *scenario = listing->run->scenario;

    if (begun->index >= scenario->faults_count || !has_record(&scenario->faults[begun->index]))
        return;
    json_t *item = json_array_get(listing->items, place_of(listing->run->fault_records, begun->index));
    json_t *times = json_object_get(item, "times");

    if (json_integer_value(times) == 0)
        (void)json_object_set_new(item, "from_ms", json_integer((json_int_t)(begun->at / DFS_MILLISECONDS)));
    (void)json_integer_set(times, json_integer_value(times) + 1);
}

static json_t *record_json(const struct sim_run *run, const struct record *record)
{
    const struct sim_fault *fault = &run->scenario->faults[record->index];
    json_t *hosts = json_array();

    for (uint32_t i = 0; i < sim_hosts_count(sim_scenario_hosts(run->scenario)); i++) {
        if (sim_host_set_has(&record->hosts, i))
            (void)json_array_append_new(hosts, json_string(sim_host_name(sim_run_host(run, i))));
    }
    json_t *item = json_pack("{s:i, s:s, s:o, s:i}", "line", (int)fault->line, "kind", sim_fault_name(fault->kind),
                             "hosts", hosts, "times", 0);

    if (fault->for_ns > 0 && record->ended_at > 0)
        (void)json_object_set_new(item, "to_ms", json_integer((json_int_t)(record->ended_at / DFS_MILLISECONDS)));
    return item;
}

json_t *sim_fault_records_json(const struct sim_run *run)
{
    struct listing listing = {run, json_array()};

    for (size_t i = 0; i < run->fault_records->count; i++)
        (void)json_array_append_new(listing.items, record_json(run, &run->fault_records->at[i]));
    sim_nemesis_each_of_any_kind(run->nemesis, count_beginning, &listing);
    return listing.items;
}
