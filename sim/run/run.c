#include "sim/run/run.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/meta/nodes/table.h"
#include "sim/history/history.h"
#include "sim/run/audit.h"
#include "sim/run/audit_fsck.h"
#include "sim/run/audit_rollback.h"
#include "sim/replicas/copies.h"
#include "sim/run/coverage.h"
#include "sim/world/digest.h"
#include "sim/run/expect.h"
#include "sim/run/holds.h"
#include "sim/world/listen.h"
#include "sim/nemesis/nemesis.h"
#include "sim/operator/operator.h"
#include "sim/s3/s3.h"
#include "sim/script/script.h"
#include "sim/sync/mirror.h"
#include "sim/sync/trees.h"
#include "sim/world/random.h"
#include "sim/workload/exercise.h"
#include "sim/workload/workload.h"
#include "sim/scenario/scale.h"
#include "sim/checkers/checkers.h"
#include "sim/world/exemptions.h"
#include "sim/replicas/packed.h"
#include "sim/nemesis/etcd.h"
#include "sim/nemesis/features.h"
#include "sim/run/drain.h"

#include <stdio.h>
#include <string.h>

/* How often the run checks whether everything is at rest. */
#define SETTLE_SLICE_NS (100 * DFS_MILLISECONDS)
#define MEASURES_PER_SETTLE 20 /* of the outstanding work */

/* Events ---------------------------------------------------------------------------------------------------------------------- */

void sim_run_event(struct sim_run *run, enum sim_event event, struct sim_host *host)
{
    if (run->zero == DFS_NEVER)
        return;
    run->events_seen[event]++;
    sim_expects_event(run->expects, event, host);
    sim_nemesis_event(run->nemesis, event, host);
}

static void note_eviction(struct sim_run *run, const struct sim_host *host)
{
    if (run->zero == DFS_NEVER || host == NULL)
        return;
    if (run->evictions_count == run->evictions_room) {
        run->evictions_room = run->evictions_room == 0 ? 8 : run->evictions_room * 2;
        run->evictions = dfs_realloc_array(run->evictions, run->evictions_room, sizeof *run->evictions);
    }
    run->evictions[run->evictions_count++] =
        (struct sim_eviction){.data = sim_run_host_number(run, host) - 2, .at = sim_run_time(run)};
}

static void note_repair(struct sim_run *run, const struct dfs_trace *trace)
{
    if (trace->status != DFS_OK || run->zero == DFS_NEVER)
        return;
    const uint64_t bytes = trace->a * (uint64_t)run->scenario->cluster.scale;
    struct sim_transfers *kind = trace->b != 0 ? &run->moves : &run->repairs;

    if (kind->copies++ == 0)
        kind->first_at = sim_run_time(run);
    kind->bytes += bytes;
    kind->last_at = sim_run_time(run);
    if (trace->b == DFS_TRANSFER_CONVERTS)
        return;
    if (run->repair_copies++ == 0)
        run->repair_first_at = sim_run_time(run);
    run->repair_bytes += bytes;
    run->repair_last_at = sim_run_time(run);
}

/* The event of a trace; SIM_EVENT_COUNT: none. */
static enum sim_event event_of(enum dfs_trace_kind kind)
{
    switch ((int)kind) {
    case DFS_TRACE_EVICTED:
        return SIM_EVENT_EVICTED;
    case DFS_TRACE_JOINED:
        return SIM_EVENT_JOINED;
    case DFS_TRACE_SUSPECTED:
        return SIM_EVENT_SUSPECTED;
    case DFS_TRACE_FENCED:
        return SIM_EVENT_FENCED;
    case DFS_TRACE_REPAIR_STARTED:
        return SIM_EVENT_REPAIR_STARTED;
    case DFS_TRACE_REPAIR_DONE:
        return SIM_EVENT_REPAIR_DONE;
    case DFS_TRACE_BRAKE_ON:
        return SIM_EVENT_BRAKE_ON;
    case DFS_TRACE_BRAKE_OFF:
        return SIM_EVENT_BRAKE_OFF;
    case DFS_TRACE_BLOCK_BAD:
        return SIM_EVENT_BLOCK_BAD;
    case DFS_TRACE_TRIMMED:
        return SIM_EVENT_TRIMMED;
    case DFS_TRACE_SCRUB_DONE:
        return SIM_EVENT_SCRUB_DONE;
    case DFS_TRACE_TOKEN_REFUSED:
        return SIM_EVENT_TOKEN_REFUSED;
    case DFS_TRACE_CHECKPOINT:
        return SIM_EVENT_CHECKPOINT;
    default:
        return SIM_EVENT_COUNT;
    }
}

#define EVENT_TRACES \
    (1u << DFS_TRACE_EVICTED | 1u << DFS_TRACE_JOINED | 1u << DFS_TRACE_SUSPECTED | 1u << DFS_TRACE_FENCED | \
     1u << DFS_TRACE_REPAIR_STARTED | 1u << DFS_TRACE_REPAIR_DONE | 1u << DFS_TRACE_BRAKE_ON | \
     1u << DFS_TRACE_BRAKE_OFF | 1u << DFS_TRACE_BLOCK_BAD | 1u << DFS_TRACE_TRIMMED | 1u << DFS_TRACE_SCRUB_DONE | \
     1u << DFS_TRACE_TOKEN_REFUSED | 1u << DFS_TRACE_CHECKPOINT)

static void on_trace(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    const enum sim_event event = event_of(trace->kind);
    const struct sim_node *node =
        dfs_id_is_zero(&trace->node) ? NULL : sim_cluster_data_by_id(run->cluster, &trace->node);
    struct sim_host *about = node != NULL ? node->host : host;
    const bool is_transfer = event == SIM_EVENT_REPAIR_STARTED || event == SIM_EVENT_REPAIR_DONE;

    (void)state;
    if (event == SIM_EVENT_EVICTED)
        note_eviction(run, node != NULL ? node->host : NULL);
    else if (event == SIM_EVENT_REPAIR_DONE)
        note_repair(run, trace);
    if (!is_transfer || trace->b != DFS_TRANSFER_CONVERTS)
        sim_run_event(run, event, about);
}

static void on_host(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    (void)state;
    if (change == SIM_HOST_CRASHED)
        sim_run_event(run, SIM_EVENT_CRASHED, host);
    else if (change == SIM_HOST_STARTED && sim_host_lives(host) > 1)
        sim_run_event(run, SIM_EVENT_RESTARTED, host);
}

static void on_fault(struct sim_run *run, void *state, size_t index, const struct sim_fault *fault,
                     struct sim_host *host, bool begins)
{
    (void)state, (void)index;
    if (begins && fault->kind == SIM_FAULT_REPLACE_MOUNT && !fault->rejected)
        sim_run_event(run, SIM_EVENT_MOUNT_REPLACED, host);
}

static void term_begin(struct sim_run *run, const struct sim_host *host)
{
    run->terms = dfs_realloc_array(run->terms, run->terms_count + 1, sizeof *run->terms);
    run->terms[run->terms_count++] = (struct sim_term){.host = host, .from = sim_run_time(run), .to = DFS_NEVER};
}

static void on_begun(struct sim_run *run, void *state)
{
    (void)state;
    if (run->cluster->log != NULL)
        term_begin(run, sim_cluster_meta_host(run->cluster));
}

/* A paused or isolated leader keeps its term until another server claims the journal. */
static void on_leader(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    (void)state;
    if (run->terms_count == 0 || change == SIM_HOST_PAUSED || change == SIM_HOST_RESUMED)
        return;
    struct sim_term *last = &run->terms[run->terms_count - 1];

    if (last->to == DFS_NEVER)
        last->to = sim_run_time(run);
    if (change != SIM_HOST_STARTED)
        return;
    const bool is_failover = last->host != host;

    /* A leader that claims the journal again, as it does to hand it over, stays in its term. */
    if (!is_failover && last->to == sim_run_time(run))
        last->to = DFS_NEVER;
    else
        term_begin(run, host);
    if (is_failover)
        sim_run_event(run, SIM_EVENT_FAILOVER, host);
}

/* A metadata server that has just started, or become the leader, traces no eviction when it gives up on a data server
 * that has not rejoined. */
struct rejoining {
    struct sim_host_set members; /* joined, and not evicted since */
    struct sim_host *leader;     /* NULL: it waits for no data server */
};

static void rejoining_trace(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    struct rejoining *rejoining = state;
    const struct sim_node *node = sim_cluster_data_by_id(run->cluster, &trace->node);

    (void)host;
    if (node != NULL && trace->kind == DFS_TRACE_JOINED)
        sim_host_set_add(&rejoining->members, sim_host_index(node->host));
    else if (node != NULL)
        sim_host_set_remove(&rejoining->members, sim_host_index(node->host));
}

static void rejoining_leader(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    if (change == SIM_HOST_STARTED && run->zero != DFS_NEVER)
        ((struct rejoining *)state)->leader = host;
}

static void rejoining_step(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_event *event,
                           dfs_time_ns deadline)
{
    struct rejoining *rejoining = state;
    const struct dfs_meta *meta = host == rejoining->leader ? sim_host_machine(host) : NULL;

    (void)event, (void)deadline;
    if (meta == NULL || !dfs_meta_is_ready(meta) || !meta->nodes->warm)
        return;
    rejoining->leader = NULL;
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *known = meta->nodes->by_index[i];
        const struct sim_node *node =
            known->state == DFS_NODE_EVICTED ? sim_cluster_data_by_id(run->cluster, &known->id) : NULL;

        if (node == NULL || !sim_host_set_has(&rejoining->members, sim_host_index(node->host)))
            continue;
        if (known->away_until > 0) { /* still in maintenance */
            rejoining->leader = host;
            continue;
        }
        sim_host_set_remove(&rejoining->members, sim_host_index(node->host));
        note_eviction(run, node->host);
        sim_tell_not_rejoined(run, node->host);
        sim_run_event(run, SIM_EVENT_EVICTED, node->host);
    }
}

static void on_state(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)state, (void)host;
    sim_coverage_add(run->coverage, trace->text, trace->text2, trace->text4, trace->text3, 1);
}

static void on_transition(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)state;
    if (run->zero == DFS_NEVER)
        return;
    sim_expects_event(run->expects, SIM_EVENT_TRANSITION, host);
    sim_nemesis_transition(run->nemesis, host, trace);
}

static void on_mark(struct sim_run *run, void *state, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)state;
    sim_nemesis_mark(run->nemesis, host, (enum dfs_mark_name)trace->a);
}

/* Transitions are so frequent that only scenarios which name them listen to them. */
static bool names_transitions(const struct sim_scenario *scenario)
{
    bool names = false;

    for (size_t i = 0; i < scenario->faults_count; i++)
        names |= scenario->faults[i].triggered && scenario->faults[i].on.event == SIM_EVENT_TRANSITION;
    for (size_t i = 0; i < scenario->expects_count; i++)
        names |= scenario->expects[i].kind == SIM_EXPECT_EVENT && scenario->expects[i].event == SIM_EVENT_TRANSITION;
    return names;
}

/* A run is not at rest while blocks lack copies. */
static bool copies_at_rest(struct sim_run *run, void *state, char *why, size_t room)
{
    struct sim_copies_count count;
    char name[DFS_FILE_NAME_BYTES_MAX];

    (void)state;
    if (sim_run_time(run) < (dfs_time_ns)(run->scenario->duration_ns + run->scenario->settle_ns) &&
        sim_copies_still_miss(run)) {
        (void)snprintf(why, room, "blocks are under-replicated");
        return false;
    }
    sim_copies_look_kept(run, &count);
    if (count.missing == 0)
        return true;
    dfs_block_name(&count.first, name);
    (void)snprintf(why, room,
                   "%llu of %llu blocks are under-replicated (%u active servers); block %s of %s has %u replicas",
                   (unsigned long long)count.missing, (unsigned long long)count.blocks, count.active, name,
                   count.first_of->path, count.first_copies);
    return false;
}

/* Life ------------------------------------------------------------------------------------------------------------------------ */

static const struct sim_hooks event_hooks = {.begun = on_begun,
                                             .traces = EVENT_TRACES,
                                             .trace = on_trace,
                                             .host_changed = on_host,
                                             .fault = on_fault,
                                             .metadata_changed = on_leader};
static const struct sim_hooks rejoining_hooks = {.traces = 1u << DFS_TRACE_JOINED | 1u << DFS_TRACE_EVICTED,
                                                 .trace = rejoining_trace,
                                                 .steps = 1u << DFS_ROLE_META,
                                                 .after_step = rejoining_step,
                                                 .metadata_changed = rejoining_leader};
static const struct sim_hooks coverage_hooks = {.traces = 1u << DFS_TRACE_STATE | 1u << DFS_TRACE_STAY,
                                                .trace = on_state};
static const struct sim_hooks transition_hooks = {.traces = 1u << DFS_TRACE_STATE, .trace = on_transition};
static const struct sim_hooks mark_hooks = {.traces = 1u << DFS_TRACE_MARK, .trace = on_mark};
static const struct sim_hooks copies_hooks = {.at_rest = copies_at_rest};

static struct sim_world *make_world(const struct sim_scenario *scenario, const struct sim_run_options *options,
                                    dfs_wall_ns wall)
{
    struct sim_world_options world = sim_world_options_default();

    world.wall = wall != 0 ? wall : world.wall;
    world.link = sim_network_options(&scenario->network, &world.link);
    world.port_bytes_per_second = world.link.bytes_per_second; /* of hosts; only a fault limits a link */
    world.link.bytes_per_second = 0;
    world.uplink_bytes_per_second = (uint64_t)scenario->cluster.uplink_bytes_per_s;
    world.between_sites = sim_network_options(&scenario->between_sites, &world.link);
    world.between_sites.slows_streams = true;
    world.site_bytes_per_second = world.between_sites.bytes_per_second;
    world.between_sites.bytes_per_second = 0;
    world.events_max = options->events_max > 0 ? options->events_max : SIM_EVENTS_MAX;
    world.scale = (uint32_t)scenario->cluster.scale;
    world.stays = options->coverage;
    world.digest = sim_token_digest;
    return sim_world_new(options->seed, &world);
}

static struct sim_range range_of(const struct dfs_spread *spread)
{
    return (struct sim_range){(dfs_duration_ns)spread->low, (dfs_duration_ns)spread->high};
}

/* Only data servers have a limited disk. */
static struct sim_cluster_host host_has(const void *arg, uint32_t number)
{
    const struct sim_scenario *scenario = arg;
    const struct sim_has has = sim_scenario_has(scenario, number);
    struct sim_cluster_host host = {.disk = sim_disk_options_default(), .joins_ns = (dfs_duration_ns)has.joins_ns};

    host.disk.latency = range_of(has.latency);
    host.disk.latencies = has.latency->values;
    host.disk.latencies_count = has.latency->count;
    if (has.sync_latency != NULL) {
        host.disk.sync_latency = range_of(has.sync_latency);
        host.disk.sync_latencies = has.sync_latency->values;
        host.disk.sync_latencies_count = has.sync_latency->count;
    }
    host.disk.bytes_per_second = (uint64_t)has.throughput_bytes_per_s;
    if (!sim_host_is_auth(sim_scenario_hosts(scenario), number) &&
        !sim_host_is_meta(sim_scenario_hosts(scenario), number)) {
        host.disk.scale = (uint32_t)scenario->cluster.scale;
        host.disk.capacity_bytes = (uint64_t)has.capacity_bytes / host.disk.scale;
    }
    host.zone = sim_host_zone(sim_scenario_hosts(scenario), number);
    host.site = sim_host_site(sim_scenario_hosts(scenario), number);
    host.slot = sim_scenario_slot(scenario, number, &host.first);
    host.port_bytes_per_second = (uint64_t)has.bandwidth_bytes_per_s;
    host.protocol = has.protocol == DFS_PROTOCOL_PREVIOUS ? DFS_PROTOCOL_PREVIOUS : 0;
    host.is_fast = has.fast;
    host.upgraded_ns = (dfs_duration_ns)has.upgraded_ns;
    return host;
}

static struct sim_cluster_options cluster_options(const struct sim_scenario *scenario)
{
    struct sim_cluster_options options = {
        .data = (uint32_t)scenario->cluster.data,
        .metadata = (uint32_t)scenario->cluster.metadata,
        .has_auth2 = scenario->cluster.auth > 1,
        .is_colocated = scenario->cluster.colocated,
        .one_address = scenario->cluster.one_address,
        .features = sim_scenario_features(scenario),
        .is_migrated = sim_scenario_is_migrated(scenario),
        .is_recommended = scenario->cluster.recommended,
        .in_file = sim_scenario_in_file(scenario),
        .has_block_files = !sim_scenario_has_packs(scenario),
        .clients = (uint32_t)scenario->cluster.clients,
        .gateways = (uint32_t)scenario->s3.gateways,
        .mounts = sim_scenario_mounts(scenario),
        .has_libdfs = scenario->cluster.libdfs,
        .mount = {.large_bytes = (uint64_t)scenario->cluster.mount.large_bytes,
                  .patches = (uint32_t)scenario->cluster.mount.patches,
                  .compact_bytes = (uint32_t)scenario->cluster.mount.compact_bytes,
                  .stage_bytes = (uint64_t)sim_scaled(scenario->cluster.mount.stage_bytes, scenario->cluster.scale),
                  .memory_bytes = (uint64_t)sim_scaled(scenario->cluster.mount.memory_bytes, scenario->cluster.scale),
                  .cached_names = (uint32_t)scenario->cluster.mount.cached_names,
                  .queue = (uint32_t)scenario->cluster.mount.queue,
                  .burst_start = (uint32_t)scenario->cluster.mount.burst_start,
                  .writes_behind = scenario->cluster.mount.write_behind,
                  .is_hard = scenario->cluster.mount.hard,
                  .posix = (uint32_t)scenario->cluster.mount.posix,
                  .commits_all_by_time = scenario->cluster.mount.timed_commit,
                  .keep_ns = (dfs_duration_ns)scenario->cluster.mount.names_kept_ns},
        .zones = (uint32_t)scenario->cluster.zones,
        .sites = (uint32_t)scenario->cluster.sites,
        .etcd = sim_scenario_etcd(scenario),
        .journal_quota_bytes = (uint64_t)scenario->cluster.journal.quota_bytes,
        .journal_compaction = (enum sim_log_compaction)scenario->cluster.journal.compaction,
        .settings = scenario->cluster.settings,
        .bounds = scenario->cluster.bounds,
        .host = host_has,
        .host_arg = scenario,
    };

    sim_settings_scale(&options.settings, scenario->cluster.scale);
    options.bounds.meta_coded_bytes = sim_scaled(options.bounds.meta_coded_bytes, scenario->cluster.scale);
    options.s3_limits = sim_s3_limits(scenario, &options.settings);
    return options;
}

struct sim_run *sim_run_new(const struct sim_scenario *scenario, const struct sim_run_options *options)
{
    return sim_run_new_at(scenario, options, 0);
}

struct sim_run *sim_run_new_at(const struct sim_scenario *scenario, const struct sim_run_options *options,
                               dfs_wall_ns wall)
{
    struct sim_run *run = dfs_alloc_zero(sizeof *run);

    run->scenario = scenario;
    run->options = *options;
    run->zero = DFS_NEVER;
    run->fault_last = DFS_NEVER;
    run->exempted = dfs_alloc_zero_array(SIM_EXEMPTION_COUNT, sizeof *run->exempted);
    run->marks = dfs_alloc_zero_array(SIM_MARK_COUNT, sizeof *run->marks);
    run->evidence = json_array();
    run->world = make_world(scenario, options, wall);
    sim_ledger_init(&run->ledger);
    run->ledger.has_folders = sim_scenario_has_folders(scenario);
    run->ledger.has_programs = sim_scenario_mounts(scenario) > 0;
    run->ledger.has_gateways = scenario->s3.gateways > 0;
    run->ledger.forgets = scenario->cluster.settings.durability == DFS_SETTING_DURABILITY_ASYNC;
    run->listeners = sim_listeners_new(run);
    run->workload = sim_workload_new(run, sim_run_event);
    const struct sim_cluster_options cluster = cluster_options(scenario);
    const struct sim_client_hooks hooks = sim_workload_hooks(run->workload);

    run->cluster = sim_cluster_new(run->world, &cluster, &hooks);
    run->history = sim_history_new(run);
    run->copies = sim_copies_new(run);
    run->nemesis = sim_nemesis_new(run);
    run->expects = sim_expects_new(run);
    run->admin = sim_operator_new(run);
    run->s3 = sim_s3_new(run);
    run->trees = sim_trees_new(run);
    run->mirror = sim_mirror_new(run);
    sim_run_listen(run, "events", &event_hooks, NULL);
    (void)sim_listeners_add_owned(run, "rejoining", &rejoining_hooks, sizeof(struct rejoining));
    sim_run_listen(run, "marks", &mark_hooks, NULL);
    sim_run_listen(run, "progress", &copies_hooks, NULL);
    sim_audit_fsck_listen(run);
    sim_audit_rollback_listen(run);
    sim_etcd_listen(run);
    sim_features_listen(run);
    if (names_transitions(scenario))
        sim_run_listen(run, "transitions", &transition_hooks, NULL);
    if (options->coverage) {
        run->coverage = sim_coverage_new();
        sim_run_listen(run, "coverage", &coverage_hooks, NULL);
    }
    for (size_t i = 0; sim_checkers[i] != NULL && !options->no_checkers; i++) {
        if (sim_scenario_without(scenario, sim_checkers[i]->name) == NULL &&
            (scenario->script[0] == '\0' || sim_script_allows_checker(sim_checkers[i]->name)))
            (void)sim_listeners_add_owned(run, sim_checkers[i]->name, &sim_checkers[i]->hooks,
                                          sim_checkers[i]->state_bytes);
    }
    if (options->attach != NULL)
        options->attach(run, options->attach_arg);
    sim_listeners_begin(run);
    return run;
}

void sim_run_free(struct sim_run *run)
{
    if (run == NULL)
        return;
    sim_listeners_free(run->listeners);
    sim_world_free(run->world);
    sim_script_free(run);
    sim_audit_free(run);
    sim_operator_free(run->admin);
    sim_s3_free(run->s3);
    sim_trees_free(run->trees);
    sim_mirror_free(run->mirror);
    sim_expects_free(run->expects);
    sim_nemesis_free(run->nemesis);
    sim_copies_free(run->copies);
    sim_cluster_free(run->cluster);
    sim_workload_free(run->workload);
    sim_coverage_free(run->coverage);
    sim_ledger_close(&run->ledger);
    dfs_free(run->exempted);
    dfs_free(run->marks);
    json_decref(run->evidence);
    dfs_free(run->evictions);
    dfs_free(run->terms);
    dfs_free(run->unread);
    dfs_free(run);
}

/* Running ---------------------------------------------------------------------------------------------------------------------- */

/* Runs the world until this time of the scenario. Returns false if the run has used up its events. */
static bool run_until(struct sim_run *run, dfs_time_ns at)
{
    if (sim_world_run(run->world, sim_run_world_time(run, at)) != SIM_END_BUDGET)
        return true;
    sim_run_verdict(run, SIM_STUCK,
                    "the run was stopped after %llu events at %.3f s, because it is probably in an endless loop",
                    (unsigned long long)sim_world_counts(run->world)->events, (double)sim_run_time(run) / 1e9);
    return false;
}

/* Outstanding work. Finishing one kind may add to those after it. */
enum work { WORK_OPERATIONS, WORK_REPAIRS, WORK_DELETIONS, WORK_COUNT };

/* Whether any kind has fallen below its minimum so far. A cluster that undoes its own progress sets no new minimum. */
static bool has_work_shrunk(struct sim_run *run, uint64_t least[WORK_COUNT])
{
    struct sim_copies_count count;
    bool has_shrunk = false;

    sim_copies_look(run, NULL, &count);
    uint64_t work[WORK_COUNT] = {[WORK_OPERATIONS] = sim_workload_running(run->workload), [WORK_REPAIRS] = count.under};

    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        work[WORK_DELETIONS] += sim_disk_usage(sim_host_disk(sim_copies_host(run, i))).files +
                                sim_packed_count(sim_host_disk(sim_copies_host(run, i)));
    for (enum work kind = 0; kind < WORK_COUNT; kind++) {
        has_shrunk |= work[kind] < least[kind];
        if (has_shrunk)
            least[kind] = work[kind];
    }
    return has_shrunk;
}

/* Runs the world until everything is at rest or `settle` is over. Returns false if the run has used up its events. */
static bool settle(struct sim_run *run)
{
    const struct sim_scenario *scenario = run->scenario;
    dfs_time_ns end =
        dfs_time_max((dfs_time_ns)scenario->duration_ns, sim_run_time(run)) + (dfs_duration_ns)scenario->settle_ns;
    dfs_time_ns measure_at = scenario->settle_restarts ? 0 : DFS_NEVER;
    uint64_t least[WORK_COUNT] = {UINT64_MAX};
    char why[512] = "";

    for (;;) {
        const dfs_time_ns now = sim_run_time(run);

        if (sim_run_at_rest(run, why, sizeof why))
            return true;
        if (now >= measure_at) {
            measure_at = now + (dfs_duration_ns)scenario->settle_ns / MEASURES_PER_SETTLE;
            end = has_work_shrunk(run, least) ? now + (dfs_duration_ns)scenario->settle_ns : end;
        }
        if (now >= end)
            break;
        if (!run_until(run, now + SETTLE_SLICE_NS < end ? now + SETTLE_SLICE_NS : end))
            return false;
    }
    sim_run_verdict(run, SIM_STUCK, "the cluster was still not idle and fully repaired %.0f s after %s: %s",
                    (double)scenario->settle_ns / 1e9,
                    scenario->settle_restarts ? "its last progress" : "the end of the workload", why);
    sim_audit_stuck(run);
    return true;
}

/* Repair and losses were judged first, because healing could hide their faults. Returns as settle does. */
static bool heal(struct sim_run *run)
{
    if (!run->scenario->admin.heal || !run->settled)
        return true;
    run->settled = false;
    sim_operator_heal(run->admin, run);
    return settle(run);
}

static bool start(struct sim_run *run)
{
    char why[256];

    if (!sim_holds_build(run))
        return false;
    if (sim_cluster_start(run->cluster, SIM_START_LIMIT_NS)) {
        run->zero = sim_world_now(run->world);
        return true;
    }
    sim_cluster_waits_for(run->cluster, why, sizeof why);
    sim_run_verdict(run, SIM_STUCK, "the cluster did not start within %.0f s: %s", (double)SIM_START_LIMIT_NS / 1e9,
                    why);
    return false;
}

bool sim_run_begin(struct sim_run *run)
{
    DFS_ASSERT(run->zero == DFS_NEVER);
    if (!start(run))
        return false;
    sim_holds_tell(run);
    sim_tell_begun(run);
    sim_expects_begin(run->expects);
    sim_workload_begin(run->workload);
    sim_nemesis_begin(run->nemesis);
    return true;
}

void sim_run_stop(struct sim_run *run)
{
    run->over = true;
    sim_audit_snapshots(run, false);
    sim_workload_stop(run->workload);
    sim_nemesis_stop(run->nemesis);
}

static bool has_failed(const struct sim_run *run)
{
    return run->verdict > SIM_VACUOUS;
}

/* These steps predict exact replies, so they run only if nothing has gone wrong. */
static void run_final_steps(struct sim_run *run, bool audits)
{
    const bool has_script = run->scenario->script[0] != '\0';
    bool has_written = false;

    if (has_failed(run) || sim_expects_miss_a_loss(run)) {
        if (has_script)
            SIM_UNCHECKED(run, "script", "the script was skipped, because the run had not passed until then");
        return;
    }
    if (audits)
        has_written = sim_exercise_finish(run, sim_workload_kernels(run->workload));
    if (audits && !has_failed(run))
        has_written |= sim_operator_finish(run->admin);
    if (has_script && !has_failed(run))
        sim_script_run(run);
    if (audits && (has_written || has_script) && !has_failed(run))
        sim_audit(run, SIM_AUDIT_LAST);
    if (audits && !has_failed(run))
        sim_operator_fail_hosts(run->admin);
    if (!has_failed(run))
        sim_operator_shut_down(run->admin);
}

/* A run that is stuck is audited too, so that its losses are counted. */
static void conclude(struct sim_run *run, bool is_stuck, const struct sim_driver *driver)
{
    const bool audits = (run->settled || is_stuck) && !run->options.no_audit;

    sim_tell_end(run, run->settled);
    sim_s3_finish(run->s3);
    if (audits)
        sim_operator_resolve(run->admin);
    if (audits)
        sim_audit(run, SIM_AUDIT_CURRENT);
    else
        SIM_UNCHECKED(run, "files", "no file was read back, because the run ended before its audit");
    sim_expects_decide(run->expects);
    sim_nemesis_evidence(run->nemesis);
    sim_drain_evidence(run);
    sim_workload_evidence(run->workload);
    if (audits)
        sim_audit(run, SIM_AUDIT_TRASH);
    if (audits && driver != NULL)
        driver->check(run, driver->arg);
    run_final_steps(run, audits);
    sim_exemptions_list_stopped(run);
    sim_expects_decide_audit(run->expects);
    sim_tell_finish(run);
}

void sim_run_end(struct sim_run *run)
{
    conclude(run, false, NULL);
}

bool sim_run_at_rest(struct sim_run *run, char *why, size_t room)
{
    if (!sim_ask_at_rest(run, why, room))
        return false;
    run->settled = true;
    run->settled_at = sim_run_time(run);
    return true;
}

void sim_run_suffix(struct sim_run *run, uint64_t suffix)
{
    sim_world_suffix(run->world, suffix);
    sim_random_seed(sim_world_draw(run->world, "openssl", 0));
    sim_nemesis_redraw(run->nemesis);
}

void sim_run_go(struct sim_run *run)
{
    sim_run_drive(run, NULL);
}

void sim_run_drive(struct sim_run *run, const struct sim_driver *driver)
{
    if (!sim_run_begin(run))
        return;
    if (driver != NULL)
        driver->work(run, driver->arg);
    const bool ran = run_until(run, (dfs_time_ns)run->scenario->duration_ns);

    sim_run_stop(run);
    const bool has_events_left = ran && settle(run) && heal(run);

    conclude(run, has_events_left && !run->settled, driver);
}
