/*
 * swarm_faults.c - single faults of any kind, with the keys that the language's tables draw.
 *
 * A temporary fault destroys no synced data, so any number of them may hit any hosts at once. The others hit only d1.
 */
#include "sim/swarm/swarm_internal.h"

#include "core/base/assert.h"
#include "core/wire/message.h"

#define KIND(NAME) (UINT64_C(1) << SIM_FAULT_##NAME)

/* A new kind that `random` can draw joins with weight 1. Commands and destructive faults are drawn elsewhere. */
#define NOT_TEMPORARY (KIND(BIT_ROT) | KIND(DISK_STALE) | KIND(DISK_MISDIRECT) | KIND(DRAIN) | KIND(ROTATE_KEYS))
static const int64_t weights[SIM_FAULT_COUNT] = {
    [SIM_FAULT_CRASH] = 14,     [SIM_FAULT_PAUSE] = 5,      [SIM_FAULT_PARTITION] = 6, [SIM_FAULT_RESET] = 5,
    [SIM_FAULT_LEAVE] = 4,      [SIM_FAULT_DISK_ERROR] = 5, [SIM_FAULT_DISK_FULL] = 2, [SIM_FAULT_DISK_VANISH] = 2,
    [SIM_FAULT_SYNC_ERROR] = 2, [SIM_FAULT_SYNC_SLOW] = 2,  [SIM_FAULT_JOURNAL] = 6,   [SIM_FAULT_CORRUPT] = 2,
    [SIM_FAULT_START_ON] = 2};

#define OF_PROCESSES (KIND(CRASH) | KIND(PAUSE) | KIND(PARTITION) | KIND(RESET) | KIND(LEAVE) | KIND(CLOCK))
#define OF_DATA_ONLY (KIND(START_ON) | KIND(WRONG_ADDRESS))

struct sim_fault *sim_swarm_fault(struct swarm *swarm, enum sim_fault_kind kind, int64_t at_ns, int64_t for_ns)
{
    struct sim_fault *fault = sim_scenario_fault(swarm->scenario);

    fault->kind = kind;
    fault->at_ns = at_ns;
    fault->for_ns = for_ns;
    return fault;
}

struct sim_fault *sim_swarm_fault_of(struct swarm *swarm, enum sim_fault_kind kind, int64_t at_ns, int64_t for_ns,
                                     struct sim_host_ref host)
{
    struct sim_fault *fault = sim_swarm_fault(swarm, kind, at_ns, for_ns);

    add_host(&fault->hosts, host);
    return fault;
}

void sim_swarm_cut(struct swarm *swarm, int64_t at_ns, int64_t for_ns, struct sim_host_ref one,
                   struct sim_host_ref other)
{
    struct sim_fault *fault = sim_swarm_fault(swarm, SIM_FAULT_PARTITION, at_ns, for_ns);

    fault->groups_count = 2;
    add_host(&fault->groups[0], one);
    add_host(&fault->groups[1], other);
}

bool sim_swarm_has_fault(const struct swarm *swarm, enum sim_fault_kind kind)
{
    for (size_t i = 0; i < swarm->scenario->faults_count; i++) {
        if (swarm->scenario->faults[i].kind == kind)
            return true;
    }
    return false;
}

/* Hosts ------------------------------------------------------------------------------------------------------------ */

struct sim_host_ref sim_storm_host(struct storm *storm, enum sim_host_kind kind)
{
    const struct sim_scenario *scenario = scenario_of(storm);
    const int64_t counts[] = {[SIM_HOST_AUTH] = scenario->cluster.auth,
                              [SIM_HOST_META] = scenario->cluster.metadata,
                              [SIM_HOST_DATA] = scenario->cluster.data,
                              [SIM_HOST_CLIENT] = scenario->cluster.clients};

    if (kind == SIM_HOST_GATEWAY && scenario->s3.gateways > 0)
        return HOST(GATEWAY, roll(storm, 0, scenario->s3.gateways - 1));
    if (kind == SIM_HOST_GATEWAY)
        kind = SIM_HOST_CLIENT;
    return (struct sim_host_ref){(uint8_t)kind,
                                 kind < COUNT_OF(counts) ? (uint16_t)roll(storm, 0, counts[kind] - 1) : 0};
}

struct sim_host_ref sim_storm_any_host(struct storm *storm)
{
    static const enum sim_host_kind kinds[] = {SIM_HOST_LEADER, SIM_HOST_LEADER, SIM_HOST_LEADER,  SIM_HOST_META,
                                               SIM_HOST_META,   SIM_HOST_DATA,   SIM_HOST_DATA,    SIM_HOST_DATA,
                                               SIM_HOST_DATA,   SIM_HOST_CLIENT, SIM_HOST_GATEWAY, SIM_HOST_ALL_DATA};

    return sim_storm_host(storm, ONE_OF(storm, kinds));
}

void sim_storm_machine(struct storm *storm, uint32_t data, struct sim_host_refs *refs)
{
    const struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    const uint32_t disks = (uint32_t)cluster->servers_per_host;
    const uint32_t host = data / disks;

    for (uint32_t i = host * disks; i < (host + 1) * disks && i < cluster->data; i++)
        add_host(refs, HOST(DATA, i));
    if (cluster->colocated && host < cluster->metadata)
        add_host(refs, HOST(META, host));
}

/* Temporary faults ------------------------------------------------------------------------------------------------- */

static bool is_data(struct sim_host_ref host)
{
    return host.kind == SIM_HOST_DATA || host.kind == SIM_HOST_ALL_DATA;
}

static bool fits(const struct sim_scenario *scenario, enum sim_fault_kind kind, struct sim_host_ref host)
{
    if (sim_host_ref_is_client(host))
        return sim_fault_kinds_have(OF_PROCESSES | KIND(CORRUPT), kind);
    /* After a failed load, an auth server waits for an operator. */
    if (host.kind == SIM_HOST_AUTH)
        return sim_fault_kinds_have(OF_PROCESSES | KIND(DISK_FULL), kind);
    if (kind == SIM_FAULT_JOURNAL)
        return is_metadata(host) && scenario->cluster.metadata > 1;
    return kind != SIM_FAULT_CORRUPT && (is_data(host) || !sim_fault_kinds_have(OF_DATA_ONLY, kind));
}

static enum sim_fault_kind draw_kind(struct storm *storm, struct sim_host_ref host)
{
    enum sim_fault_kind chosen = SIM_FAULT_CRASH;
    int64_t total = 0;

    for (enum sim_fault_kind kind = 0; kind < SIM_FAULT_COUNT; kind++) {
        int64_t weight = weights[kind];

        if (weight == 0)
            weight = sim_fault_is_drawn(kind) && !sim_fault_kinds_have(NOT_TEMPORARY, kind);
        if (weight == 0 || !fits(scenario_of(storm), kind, host))
            continue;
        total += weight;
        if (roll(storm, 1, total) <= weight)
            chosen = kind;
    }
    return chosen;
}

static void draw_keys(struct storm *storm, struct sim_fault *fault)
{
    const struct dfs_keytable *table = dfs_keytable_find(swarm_entries("faults"), sim_fault_name(fault->kind))->table;

    if (table != NULL)
        sim_swarm_rows(storm->swarm, table, (uint64_t)roll(storm, 0, INT32_MAX), fault);
    if (fault->nth > 0)
        fault->count = fault->ppb = fault->ppb_seen = false;
    if (sim_fault_is_momentary(fault->kind))
        fault->for_ns = 0;
}

static void fill_crash(struct storm *storm, struct sim_host_ref host, struct sim_fault *fault)
{
    fault->unsynced = (int)roll(storm, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_CACHED);
    fault->streams = (int)roll(storm, SIM_CRASH_SILENT, SIM_CRASH_RESET);
    if (host.kind == SIM_HOST_DATA && one_in(storm, 3))
        sim_storm_machine(storm, host.index, &fault->hosts);
    if (one_in(storm, 4))
        add_host(&fault->hosts, sim_storm_any_host(storm));
    if (one_in(storm, 8))
        add_host(&fault->hosts, HOST(ALL_DATA, 0));
    if (one_in(storm, 8))
        add_host(&fault->hosts, HOST(ALL_META, 0));
}

/* An operator may change a setting for an orderly restart. */
static void fill_leave(struct storm *storm, struct sim_host_ref host, struct sim_fault *fault)
{
    static const enum dfs_setting settings[] = {DFS_SETTING_AT_repair_per_source, DFS_SETTING_AT_repair_total,
                                                DFS_SETTING_AT_journal_batch, DFS_SETTING_AT_checkpoint_every};
    const enum dfs_setting setting = ONE_OF(storm, settings);
    int64_t low;
    int64_t high;

    if (is_metadata(host) && dfs_settings_knob(setting, &low, &high))
        fault->changes =
            (struct sim_changes){.count = 1, .at = {{.setting = setting, .value = roll(storm, low, high)}}};
}

static void fill_partition(struct storm *storm, struct sim_host_ref host, struct sim_fault *fault)
{
    const int64_t side = roll(storm, 0, 1);
    struct sim_host_ref other = HOST(REST, 0);

    if (is_metadata(host) && one_in(storm, 3))
        other = scenario_of(storm)->cluster.metadata > 1 && one_in(storm, 2) ? HOST(JOURNAL, 0) : HOST(ALL_DATA, 0);
    else if (!is_metadata(host) && one_in(storm, 3))
        other = sim_host_ref_is_client(host) || one_in(storm, 2) ? HOST(ALL_META, 0) : HOST(ALL_CLIENTS, 0);
    fault->groups_count = 2;
    fault->one_way = one_in(storm, 3);
    fault->firewall = one_in(storm, 10);
    fault->mtu_bytes = !fault->firewall && one_in(storm, 10) ? 576 : 0;
    add_host(&fault->groups[side], host);
    add_host(&fault->groups[1 - side], other);
    if (other.kind == SIM_HOST_REST && host.kind != SIM_HOST_CLIENT && one_in(storm, 2))
        add_host(&fault->groups[side], sim_storm_host(storm, SIM_HOST_CLIENT));
}

static void fill_journal(struct storm *storm, struct sim_fault *fault)
{
    fault->journal = (int)roll(storm, 0, SIM_JOURNAL_REPEATED_APPENDS);
    if (fault->journal < SIM_JOURNAL_LOST_OPERATIONS)
        return;
    if (one_in(storm, 2))
        fault->count = magnitude(storm, 3);
    else
        fault->ppb = DFS_SHARE_ONE / 100 * roll(storm, 5, 60);
    if (one_in(storm, 3))
        add_host(&fault->hosts, sim_storm_host(storm, SIM_HOST_META));
    if (fault->journal != SIM_JOURNAL_REPEATED_APPENDS && one_in(storm, 2))
        fault->log_operation = (int)roll(storm, 1, DFS_LOG_VERB_COUNT);
}

/* A client's memory is faulty, or an attacker alters sealed blocks on their way. */
static void fill_corruption(struct storm *storm, struct sim_host_ref host, struct sim_fault *fault)
{
    fault->message = DFS_MSG_BLOCK_DATA;
    if (scenario_of(storm)->cluster.settings.data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED) {
        fault->spoiler = SIM_SPOILER_PATH;
        add_host(&fault->to, HOST(ALL, 0));
        return;
    }
    add_host(&fault->from, host);
    fault->count = fault->nth > 0 ? 0 : roll(storm, 1, 3);
}

/* Faults between hosts have a sender and a receiver. */
static void fill_ends(struct storm *storm, struct sim_host_ref host, struct sim_fault *fault)
{
    const bool sends = one_in(storm, 2);

    add_host(sends ? &fault->from : &fault->to, host);
    add_host(sends ? &fault->to : &fault->from, is_data(host) && one_in(storm, 2) ? HOST(ALL_META, 0) : HOST(ALL, 0));
    if (fault->kind == SIM_FAULT_DUPLICATE || (fault->kind == SIM_FAULT_DROP && one_in(storm, 2)))
        fault->message = sends == is_data(host) ? DFS_MSG_HEARTBEAT : DFS_MSG_HEARTBEAT_ACK;
    if (fault->kind != SIM_FAULT_LINK)
        return;
    fault->network.latency = (struct dfs_spread){.low = MS(5), .high = MS(roll(storm, 10, 150))};
    fault->network.loss_ppb = DFS_SHARE_ONE / 10;
    fault->network.latency_seen = fault->network.loss_seen = true;
}

/* Adds what a kind's table cannot draw, because it depends on the host or on other keys. */
static void fill(struct storm *storm, struct sim_host_ref host, struct sim_fault *fault)
{
    const struct dfs_keytable *table = dfs_keytable_find(swarm_entries("faults"), sim_fault_name(fault->kind))->table;

    switch ((int)fault->kind) {
    case SIM_FAULT_PARTITION:
        fill_partition(storm, host, fault);
        return;
    case SIM_FAULT_JOURNAL:
        fill_journal(storm, fault);
        return;
    case SIM_FAULT_CORRUPT:
        fill_corruption(storm, host, fault);
        return;
    case SIM_FAULT_CRASH:
        fill_crash(storm, host, fault);
        break;
    case SIM_FAULT_LEAVE:
        fill_leave(storm, host, fault);
        break;
    case SIM_FAULT_FORGE:
    case SIM_FAULT_REPLAY:
        fault->message = is_data(host) ? DFS_MSG_HEARTBEAT : DFS_MSG_HEARTBEAT_ACK;
        break;
    case SIM_FAULT_START_ON:
        fault->disk = one_in(storm, 3) ? SIM_START_LATE : SIM_START_EMPTY;
        fault->starts = fault->disk == SIM_START_EMPTY ? roll(storm, 1, 3) : 0;
        break;
    case SIM_FAULT_WRONG_ADDRESS:
        add_host(&fault->other, HOST(META, 0));
        break;
    case SIM_FAULT_CLOCK: /* tokens from the future would rightly be refused after the fault */
        if (host.kind == SIM_HOST_AUTH && fault->offset_ns > 0)
            fault->offset_ns = -fault->offset_ns;
        break;
    default:
        if (table == NULL || dfs_keytable_find(table, "from") == NULL)
            break;
        fill_ends(storm, host, fault);
        return;
    }
    add_host(&fault->hosts, host);
}

struct sim_fault *sim_storm_strike(struct storm *storm, struct sim_host_ref host)
{
    const enum sim_fault_kind kind = draw_kind(storm, host);
    struct sim_fault *fault = sim_swarm_fault(storm->swarm, kind, moment(storm), 0);

    fault->for_ns = scenario_of(storm)->duration_ns / 400 * magnitude(storm, 8);
    draw_keys(storm, fault);
    fill(storm, host, fault);
    return fault;
}

void sim_storm_outage(struct storm *storm)
{
    const struct sim_host_ref host = sim_storm_host(storm, SIM_HOST_DATA);
    const int64_t at_ns = MS(roll(storm, 1500, 4000));

    sim_swarm_fault_of(storm->swarm, SIM_FAULT_CRASH, at_ns, MS(roll(storm, 5000, 14000)), host)->streams =
        one_in(storm, 3) ? SIM_CRASH_SILENT : SIM_CRASH_DEFAULT;
}

/* Destructive faults ----------------------------------------------------------------------------------------------- */

/* Only the scrub finds damage that no client reads. */
#define SCRUB_MAX_NS S(30)

static void start_on_wrong_disk(struct storm *storm, struct sim_fault *fault)
{
    static const enum sim_start_disk disks[] = {SIM_START_EMPTY, SIM_START_OLDER, SIM_START_OTHER, SIM_START_NEW};

    fault->disk = (int)ONE_OF(storm, disks);
    if (fault->disk == SIM_START_NEW || one_in(storm, 4))
        fault->for_ns = 0;
    fault->taken_seen = fault->disk == SIM_START_OLDER;
    if (fault->taken_seen)
        fault->taken_ns = fault->at_ns / 100 * roll(storm, 5, 95);
    if (fault->disk == SIM_START_OTHER)
        add_host(&fault->other, HOST(DATA, 1));
}

void sim_storm_destroy(struct storm *storm)
{
    static const enum sim_fault_kind kinds[] = {SIM_FAULT_CRASH,      SIM_FAULT_CRASH,       SIM_FAULT_CRASH,
                                                SIM_FAULT_CRASH,      SIM_FAULT_START_ON,    SIM_FAULT_START_ON,
                                                SIM_FAULT_BIT_ROT,    SIM_FAULT_BIT_ROT,     SIM_FAULT_DISK_MISDIRECT,
                                                SIM_FAULT_DISK_STALE, SIM_FAULT_IMPERSONATE, SIM_FAULT_DISK_ERROR};
    struct sim_scenario *scenario = scenario_of(storm);
    const enum sim_fault_kind kind = ONE_OF(storm, kinds);
    struct sim_fault *fault = sim_swarm_fault_of(storm->swarm, kind, moment(storm), 0, HOST(DATA, 0));

    DFS_ASSERT(storm->swarm->has_victim);
    if (kind != SIM_FAULT_CRASH && kind != SIM_FAULT_DISK_ERROR) {
        fault->for_ns = moment(storm) / 2;
        draw_keys(storm, fault);
    }
    if (kind == SIM_FAULT_START_ON)
        start_on_wrong_disk(storm, fault);
    if (kind == SIM_FAULT_BIT_ROT && scenario->cluster.settings.scrub_interval_ns > SCRUB_MAX_NS)
        scenario->cluster.settings.scrub_interval_ns = S(roll(storm, 5, SCRUB_MAX_NS / S(1)));
    /* A second process gets the identity only if the first does not respond. */
    if (kind == SIM_FAULT_IMPERSONATE && one_in(storm, 2))
        (void)sim_swarm_fault_of(storm->swarm, SIM_FAULT_PAUSE, fault->at_ns, moment(storm) / 2, HOST(DATA, 0));
    /* A hard mount would wait forever for enough servers to write to. */
    if (scenario->cluster.data <= scenario->cluster.replication)
        scenario->cluster.mount.hard = false;
}
