/*
 * swarm_storm.c - faults without a budget, aimed at the moments in which a machine changes its state.
 *
 * A storm may take down any number of hosts at once. None of its faults destroys synced data, and all end with the
 * workload. So nothing has to succeed during the storm, but every checker applies, and the cluster must recover.
 */
#include "sim/swarm/swarm_storm.h"

#include "core/auth/auth.h"
#include "core/client/client.h"
#include "core/data/data.h"
#include "core/files/files.h"
#include "core/meta/meta.h"
#include "core/wire/message.h"
#include "sim/scenario/marks.h"
#include "sim/scenario/transitions.h"

#include <stdio.h>
#include <string.h>

/* Hosts ------------------------------------------------------------------------------------------------------------ */

static void add(struct sim_host_refs *refs, struct sim_host_ref host)
{
    sim_host_refs_add(refs, host.kind, host.index);
}

static struct sim_host_ref host_of(struct storm *storm, enum sim_host_kind kind)
{
    const struct sim_cluster_words *cluster = &storm->swarm->scenario->cluster;
    const int64_t count = kind == SIM_HOST_DATA      ? cluster->data
                          : kind == SIM_HOST_CLIENT  ? cluster->clients
                          : kind == SIM_HOST_META    ? cluster->metadata
                          : kind == SIM_HOST_AUTH    ? cluster->auth
                          : kind == SIM_HOST_GATEWAY ? storm->swarm->scenario->s3.gateways
                                                     : 1;

    return (struct sim_host_ref){(uint8_t)kind, (uint16_t)roll(storm, 0, count - 1)};
}

static struct sim_host_ref any_host(struct storm *storm)
{
    static const enum sim_host_kind kinds[] = {SIM_HOST_LEADER, SIM_HOST_LEADER, SIM_HOST_META,  SIM_HOST_DATA,
                                               SIM_HOST_DATA,   SIM_HOST_DATA,   SIM_HOST_CLIENT};

    return host_of(storm, ONE_OF(storm, kinds));
}

static bool is_metadata(struct sim_host_ref host)
{
    return host.kind == SIM_HOST_META || sim_host_ref_is_role(host);
}

/* A time during the workload, but not near its ends. */
static int64_t moment(struct storm *storm)
{
    return storm->swarm->scenario->duration_ns / 1000 * roll(storm, 50, 850);
}

/* What happens ----------------------------------------------------------------------------------------------------- */

static void crash(struct storm *storm, struct sim_host_ref host, struct sim_fault *fault)
{
    fault->kind = SIM_FAULT_CRASH;
    fault->unsynced = (int)roll(storm, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_CACHED);
    fault->streams = (int)roll(storm, 1, 2);
    add(&fault->hosts, host);
    if (one_in(storm, 3))
        add(&fault->hosts, any_host(storm));
    if (one_in(storm, 8))
        sim_host_refs_add(&fault->hosts, SIM_HOST_ALL_DATA, 0);
    if (one_in(storm, 8))
        sim_host_refs_add(&fault->hosts, SIM_HOST_ALL_META, 0);
}

static void freeze(struct storm *storm, struct sim_host_ref host, struct sim_fault *fault)
{
    (void)storm;
    fault->kind = SIM_FAULT_PAUSE;
    add(&fault->hosts, host);
}

static void cut_off(struct storm *storm, struct sim_host_ref host, struct sim_fault *fault)
{
    const int64_t side = roll(storm, 0, 1);

    fault->kind = SIM_FAULT_PARTITION;
    fault->one_way = one_in(storm, 3);
    fault->groups_count = 2;
    add(&fault->groups[side], host);
    if (host.kind != SIM_HOST_CLIENT && one_in(storm, 2))
        add(&fault->groups[side], host_of(storm, SIM_HOST_CLIENT));
    sim_host_refs_add(&fault->groups[1 - side], SIM_HOST_REST, 0);
}

/* Replies that are in flight are lost. */
static void reset(struct storm *storm, struct sim_host_ref host, struct sim_fault *fault)
{
    (void)storm;
    fault->kind = SIM_FAULT_RESET;
    fault->for_ns = 0;
    add(&fault->from, host);
    sim_host_refs_add(&fault->to, SIM_HOST_ALL, 0);
}

/* An orderly restart, for which the operator may change a setting. */
static void restart(struct storm *storm, struct sim_host_ref host, struct sim_fault *fault)
{
    static const enum dfs_setting settings[] = {DFS_SETTING_AT_repair_per_source, DFS_SETTING_AT_repair_total,
                                                DFS_SETTING_AT_journal_batch, DFS_SETTING_AT_checkpoint_every};
    const enum dfs_setting setting = ONE_OF(storm, settings);
    int64_t low;
    int64_t high;

    fault->kind = SIM_FAULT_LEAVE;
    add(&fault->hosts, host);
    if (is_metadata(host) && dfs_settings_knob(setting, &low, &high))
        fault->changes =
            (struct sim_changes){.count = 1, .at = {{.setting = setting, .value = roll(storm, low, high)}}};
}

static void fail_disk(struct storm *storm, struct sim_host_ref host, struct sim_fault *fault)
{
    static const enum sim_fault_kind kinds[] = {SIM_FAULT_DISK_ERROR, SIM_FAULT_DISK_ERROR, SIM_FAULT_DISK_ERROR,
                                                SIM_FAULT_SYNC_ERROR, SIM_FAULT_DISK_FULL,  SIM_FAULT_DISK_VANISH,
                                                SIM_FAULT_SYNC_SLOW};

    fault->kind = ONE_OF(storm, kinds);
    /* A replica that was misread is not used until its server restarts, so it must not be the last one: this hits only
     * one server, and none if the scenario expects crashes to lose async files. */
    if (host.kind == SIM_HOST_DATA && host.index == 0 && storm->swarm->scenario->expects_count == 0 &&
        one_in(storm, 2)) {
        fault->kind = one_in(storm, 2) ? SIM_FAULT_DISK_STALE : SIM_FAULT_DISK_MISDIRECT;
        fault->ppb = 10000000 * roll(storm, 5, 80);
    }
    add(&fault->hosts, host);
    if (fault->kind == SIM_FAULT_SYNC_SLOW)
        fault->factor = roll(storm, 5, 100);
    if (fault->kind == SIM_FAULT_DISK_ERROR || fault->kind == SIM_FAULT_SYNC_ERROR)
        fault->count = magnitude(storm, 2);
    if (fault->kind == SIM_FAULT_DISK_ERROR)
        fault->operation = (int)roll(storm, 0, DFS_DISK_FORGET);
}

static void fail_journal(struct storm *storm, struct sim_fault *fault)
{
    fault->kind = SIM_FAULT_JOURNAL;
    fault->journal = (int)roll(storm, 0, SIM_JOURNAL_REPEATED_APPENDS);
    if (fault->journal < SIM_JOURNAL_LOST_OPERATIONS)
        return;
    fault->count = magnitude(storm, 3);
    if (one_in(storm, 3))
        add(&fault->hosts, host_of(storm, SIM_HOST_META));
    if (fault->journal != SIM_JOURNAL_REPEATED_APPENDS && one_in(storm, 2))
        fault->log_operation = (int)roll(storm, 1, DFS_LOG_VERB_COUNT);
}

/* Adds a fault of this host at a random time. The pointer is valid until the next one is added. */
static struct sim_fault *strike(struct storm *storm, struct sim_host_ref host)
{
    typedef void (*effect)(struct storm *, struct sim_host_ref, struct sim_fault *);
    static const effect of_clients[] = {crash, freeze, cut_off, reset, reset, restart};
    static const effect of_servers[] = {crash, crash, crash, freeze, cut_off, reset, restart, fail_disk, fail_disk};
    struct sim_fault *fault = sim_scenario_fault(storm->swarm->scenario);

    fault->at_ns = moment(storm);
    fault->for_ns = storm->swarm->scenario->duration_ns / 400 * magnitude(storm, 7);
    if (sim_host_ref_is_client(host))
        ONE_OF(storm, of_clients)(storm, host, fault);
    else if (storm->swarm->scenario->cluster.metadata > 1 && is_metadata(host) && one_in(storm, 5))
        fail_journal(storm, fault);
    else
        ONE_OF(storm, of_servers)(storm, host, fault);
    return fault;
}

/* When it happens -------------------------------------------------------------------------------------------------- */

#define MOUNT_MACHINES "lock mount_session compaction write_lease write_behind lock_grant meta_session"

static bool has_word(const char *list, const char *word)
{
    const size_t bytes = strlen(word);

    for (const char *at = list; (at = strstr(at, word)) != NULL; at++) {
        if ((at == list || at[-1] == ' ') && (at[bytes] == ' ' || at[bytes] == '\0'))
            return true;
    }
    return false;
}

/* A storm loses no journal, and few workloads have clones or snapshots. */
static bool always_runs(const struct dfs_gate *gate)
{
    return !has_word(MOUNT_MACHINES " recovery clone snapshot", gate->machine);
}

static const struct dfs_gate *gate_of(struct storm *storm, struct sim_host_ref host)
{
    const bool is_mount = host.kind == SIM_HOST_CLIENT && host.index < storm->swarm->scenario->cluster.mounts;
    const struct dfs_gate *const *gates = is_metadata(host)              ? dfs_meta_gates
                                          : host.kind == SIM_HOST_DATA   ? dfs_data_gates
                                          : is_mount && one_in(storm, 2) ? dfs_files_gates
                                                                         : dfs_client_gates;
    int64_t count = 0;

    for (size_t i = 0; gates[i] != NULL; i++)
        count += always_runs(gates[i]);
    for (int64_t left = roll(storm, 0, count - 1);; gates++) {
        DFS_ASSERT(*gates != NULL);
        if (always_runs(*gates) && left-- == 0)
            return *gates;
    }
}

static void on_edge(struct storm *storm, const struct dfs_gate *gate, struct sim_host_ref host, struct sim_trigger *on)
{
    int64_t edges = 0;
    unsigned from = 0;
    unsigned to = 0;

    for (unsigned i = 0; i < gate->count * gate->count; i++) {
        if ((gate->edges[i / gate->count] >> i % gate->count & 1u) != 0 && one_in(storm, ++edges)) {
            from = i / gate->count;
            to = i % gate->count;
        }
    }
    DFS_ASSERT(edges > 0);
    *on = (struct sim_trigger){.event = SIM_EVENT_TRANSITION, .nth = magnitude(storm, 4)};
    add(&on->host, host);
    (void)snprintf(on->machine, sizeof on->machine, "%s", gate->machine);
    (void)snprintf(on->enters, sizeof on->enters, "%s", gate->names[to]);
    if (one_in(storm, 2))
        (void)snprintf(on->leaves, sizeof on->leaves, "%s", gate->names[from]);
}

static void on_transition(struct storm *storm, struct sim_host_ref host, struct sim_trigger *on)
{
    on_edge(storm, gate_of(storm, host), host, on);
}

/* Messages after which one side knows something that the other does not yet. */
static void on_message(struct storm *storm, struct sim_host_ref host, struct sim_trigger *on)
{
    static const uint32_t to_clients[] = {DFS_MSG_PUT_PLAN, DFS_MSG_PUT_DONE, DFS_MSG_PUT_DONE, DFS_MSG_CHANGED,
                                          DFS_MSG_MADE,     DFS_MSG_LOCKED,   DFS_MSG_RECALL};
    static const uint32_t to_data[] = {DFS_MSG_JOINED,     DFS_MSG_RESUMED,      DFS_MSG_COPY,
                                       DFS_MSG_BLOCK_COPY, DFS_MSG_REMOVE_BLOCK, DFS_MSG_VERIFY};
    const bool is_to_client = host.kind == SIM_HOST_CLIENT || (is_metadata(host) && one_in(storm, 2));

    *on = (struct sim_trigger){.event = SIM_EVENT_MESSAGE, .nth = magnitude(storm, 5)};
    on->message = is_to_client ? ONE_OF(storm, to_clients) : ONE_OF(storm, to_data);
    add(is_metadata(host) ? &on->from : &on->to, host);
}

static void on_storage(struct storm *storm, struct sim_host_ref host, struct sim_trigger *on)
{
    *on = (struct sim_trigger){.event = SIM_EVENT_DISK_OPERATION, .nth = magnitude(storm, 6)};
    add(&on->host, host);
    if (storm->swarm->scenario->cluster.metadata > 1 && is_metadata(host) && one_in(storm, 2))
        on->event = SIM_EVENT_JOURNAL_OPERATION;
    else
        on->operation = (int)roll(storm, 1, DFS_DISK_FORGET);
}

/* Adds a fault that follows the event at once or within a few disk operations. It mostly hits the event's host. */
static void strike_on(struct storm *storm, struct sim_host_ref host, const struct sim_trigger *on)
{
    struct sim_fault *fault = strike(storm, one_in(storm, 4) ? any_host(storm) : host);

    fault->at_ns = 0;
    fault->triggered = true;
    fault->on = *on;
    fault->after_ns = one_in(storm, 3) ? 0 : 100000 * magnitude(storm, 11);
}

/* A fault, and often a second one during the recovery from it. */
static void aim(struct storm *storm, struct sim_host_ref host)
{
    const int64_t kind = roll(storm, 0, host.kind == SIM_HOST_CLIENT ? 2 : 3);
    struct sim_trigger on;

    (kind < 2 ? on_transition : kind == 2 ? on_message : on_storage)(storm, host, &on);
    strike_on(storm, host, &on);
    if (one_in(storm, 2))
        return;
    on = (struct sim_trigger){.event = SIM_EVENT_RESTARTED, .nth = 1};
    if (is_metadata(host) && one_in(storm, 2))
        on.event = storm->swarm->scenario->cluster.metadata > 1 ? SIM_EVENT_FAILOVER : SIM_EVENT_CHECKPOINT;
    else
        add(&on.host, host);
    strike_on(storm, host, &on);
}

/* Background work -------------------------------------------------------------------------------------------------- */

/* Each starts work that takes many steps, and returns the message of one such step. */

static uint32_t start_drain(struct storm *storm, int64_t at_ns)
{
    static const uint32_t steps[] = {DFS_MSG_COPY, DFS_MSG_COPY_DONE, DFS_MSG_VERIFY_DONE, DFS_MSG_REMOVE_BLOCK};
    const struct sim_host_ref host = host_of(storm, SIM_HOST_DATA);

    add(&sim_swarm_fault(storm->swarm, SIM_FAULT_DRAIN, at_ns, MS(roll(storm, 500, 9000)))->hosts, host);
    return ONE_OF(storm, steps);
}

static uint32_t start_replication(struct storm *storm, int64_t at_ns)
{
    static const uint32_t steps[] = {DFS_MSG_REPLICATION_PAGE, DFS_MSG_COPY_DONE, DFS_MSG_VERIFY, DFS_MSG_VERIFY_DONE};
    struct swarm *swarm = storm->swarm;

    sim_swarm_fault(swarm, SIM_FAULT_REPLICATION, at_ns, 0)->replicas = swarm->replication + 1;
    sim_swarm_fault(swarm, SIM_FAULT_REPLICATION, at_ns + MS(roll(storm, 1, 4000)), 0)->replicas = swarm->replication;
    return ONE_OF(storm, steps);
}

static uint32_t start_expiry(struct storm *storm, int64_t at_ns)
{
    storm->swarm->scenario->cluster.settings.trash_keep_ns = at_ns / S(1) * S(1);
    return one_in(storm, 2) ? DFS_MSG_REMOVE_BLOCK : DFS_MSG_REMOVE_DONE;
}

void sim_storm_background(struct storm *storm)
{
    static uint32_t (*const starts[])(struct storm *, int64_t) = {start_drain, start_replication, start_expiry};
    uint32_t (*const start)(struct storm *, int64_t) = ONE_OF(storm, starts);
    const uint32_t message = start(storm, S(1) + moment(storm) / 2);

    for (int64_t left = roll(storm, 1, 3); left > 0; left--) {
        const struct sim_trigger on = {.event = SIM_EVENT_MESSAGE, .message = message, .nth = magnitude(storm, 4)};

        strike_on(storm, host_of(storm, one_in(storm, 2) ? SIM_HOST_LEADER : SIM_HOST_DATA), &on);
    }
}

/* One subsystem ---------------------------------------------------------------------------------------------------- */

static struct sim_host_ref host_of_role(struct storm *storm, const struct dfs_gate *const *gates)
{
    const struct sim_scenario *scenario = storm->swarm->scenario;

    if (gates == dfs_files_gates)
        return (struct sim_host_ref){SIM_HOST_CLIENT, (uint16_t)roll(storm, 0, scenario->cluster.mounts - 1)};
    if (gates == dfs_meta_gates)
        return host_of(storm, one_in(storm, 4) ? SIM_HOST_META : SIM_HOST_LEADER);
    if (gates == dfs_data_gates || gates == dfs_auth_gates)
        return host_of(storm, gates == dfs_data_gates ? SIM_HOST_DATA : SIM_HOST_AUTH);
    return host_of(storm, scenario->s3.gateways > 0 ? SIM_HOST_GATEWAY : SIM_HOST_CLIENT);
}

/* Every edge is as likely as any other, however seldom runs take it. A rare one occurs only once or twice, so most
 * triggers wait for no more. The fault hits the machine's host or a peer. */
static void aim_at_gate(struct storm *storm, const struct dfs_gate *const *gates, const struct dfs_gate *gate)
{
    const struct sim_host_ref host = host_of_role(storm, gates);
    const enum sim_host_kind peer = is_metadata(host) ? SIM_HOST_CLIENT : SIM_HOST_LEADER;
    struct sim_trigger on;

    on_edge(storm, gate, host, &on);
    strike_on(storm, one_in(storm, 3) ? host_of(storm, peer) : host, &on);
}

void sim_storm_machines(struct storm *storm, const char *machines)
{
    for (const struct sim_role_gates *role = sim_role_gates; role->role != NULL; role++) {
        for (const struct dfs_gate *const *gate = role->gates; *gate != NULL; gate++) {
            for (int64_t left = has_word(machines, (*gate)->machine) ? roll(storm, -1, 2) : 0; left > 0; left--)
                aim_at_gate(storm, role->gates, *gate);
        }
    }
}

/* The kind of host on which a mark occurs. */
static struct sim_host_ref host_of_mark(struct storm *storm, const char *area)
{
    if (has_word("pack data", area))
        return host_of(storm, SIM_HOST_DATA);
    if (has_word("journal stream leader recall", area))
        return host_of_role(storm, dfs_meta_gates);
    return host_of_role(storm, has_word("mount replacement", area) ? dfs_files_gates : dfs_client_gates);
}

/* Every mark is as likely as any other, and most triggers wait for the first time. So the rare ones get their share. */
void sim_storm_marks(struct storm *storm, const char *areas)
{
    for (unsigned mark = 0; mark < DFS_MARK_COUNT; mark++) {
        const char *name = sim_mark_name(mark);
        char area[SIM_MARK_NAME_BYTES];

        (void)snprintf(area, sizeof area, "%.*s", (int)strcspn(name, "."), name);
        if (!has_word(areas, area) || !one_in(storm, 5))
            continue;
        struct sim_trigger on = {.event = SIM_EVENT_MARK, .nth = magnitude(storm, 2)};

        (void)snprintf(on.mark, sizeof on.mark, "%s", name);
        strike_on(storm, one_in(storm, 4) ? host_of(storm, SIM_HOST_LEADER) : host_of_mark(storm, area), &on);
    }
}

static uint32_t message_of(struct storm *storm, const uint32_t *messages)
{
    int64_t count = 1;

    while (messages[count] != 0)
        count++;
    return messages[roll(storm, 0, count - 1)];
}

/* A dropped message breaks its connection, and a delayed one lets its request time out. */
static struct sim_fault *fail_message(struct storm *storm, const uint32_t *messages, int64_t for_ns)
{
    const enum sim_fault_kind kind = one_in(storm, 3) ? SIM_FAULT_DELAY : SIM_FAULT_DROP;
    struct sim_fault *fault = sim_swarm_fault(storm->swarm, kind, moment(storm) / 2, for_ns);

    fault->message = message_of(storm, messages);
    sim_host_refs_add(&fault->from, SIM_HOST_ALL, 0);
    if (kind == SIM_FAULT_DELAY)
        fault->by_ns = for_ns;
    return fault;
}

void sim_storm_messages(struct storm *storm, const uint32_t *messages)
{
    struct sim_trigger on = {.event = SIM_EVENT_MESSAGE, .nth = magnitude(storm, 4)};

    if (one_in(storm, 2)) {
        fail_message(storm, messages, moment(storm) / 2)->count = on.nth;
        return;
    }
    on.message = message_of(storm, messages);
    strike_on(storm, one_in(storm, 2) ? any_host(storm) : host_of(storm, SIM_HOST_LEADER), &on);
}

int64_t sim_storm_blockade(struct storm *storm, const uint32_t *messages)
{
    const int64_t request_ns = storm->swarm->scenario->cluster.settings.request_timeout_ns;
    const int64_t timeout_ns = one_in(storm, 3) ? (int64_t)DFS_SESSION_TIMEOUT_NS : request_ns;
    const struct sim_fault *fault = fail_message(storm, messages, timeout_ns / 10 * roll(storm, 11, 25));

    return fault->at_ns + fault->for_ns;
}

void sim_swarm_interrupt(const struct swarm *swarm, struct sim_host_ref host, const char *machine,
                         const char *const *states)
{
    struct swarm own = {.scenario = swarm->scenario, .key = sim_mix(swarm->key, DRAW_AIMED)};
    struct storm storm = {.swarm = &own};
    int64_t count = 1;

    if (one_in(&storm, 2))
        return;
    while (states[count] != NULL)
        count++;
    struct sim_fault *fault = sim_swarm_fault(&own, SIM_FAULT_CRASH, 0, MS(50) * magnitude(&storm, 5));

    add(&fault->hosts, host);
    fault->unsynced = (int)roll(&storm, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_CACHED);
    fault->after_ns = one_in(&storm, 3) ? 0 : 100000 * magnitude(&storm, 8);
    fault->triggered = true;
    fault->on = (struct sim_trigger){.event = SIM_EVENT_TRANSITION, .nth = 1};
    add(&fault->on.host, host);
    (void)snprintf(fault->on.machine, sizeof fault->on.machine, "%s", machine);
    (void)snprintf(fault->on.enters, sizeof fault->on.enters, "%s", states[roll(&storm, 0, count - 1)]);
}

/* The storm -------------------------------------------------------------------------------------------------------- */

void sim_swarm_storm(struct swarm *swarm)
{
    struct storm storm = {.swarm = swarm};

    if (one_in(&storm, 2))
        swarm->scenario->cluster.settings.checkpoint_every_bytes = 4096 * magnitude(&storm, 2);
    swarm->scenario->cluster.settings.rebalance_bandwidth_bytes_per_s = 500000 * magnitude(&storm, 7);
    for (uint32_t i = 0; i < swarm->data; i++)
        sim_swarm_occupy(swarm, i, 0, INT64_MAX);
    for (int64_t left = roll(&storm, 2, 10); left > 0; left--)
        aim(&storm, any_host(&storm));
    for (int64_t left = roll(&storm, 1, 6); left > 0; left--)
        (void)strike(&storm, any_host(&storm));
    if (!one_in(&storm, 3) && swarm->data > swarm->replication + 1)
        sim_storm_background(&storm);
    if (swarm->scenario->cluster.mounts > 0)
        sim_storm_machines(&storm, MOUNT_MACHINES);
    sim_swarm_outage(swarm);
    /* The storm may fail every other upload, and a run without a file would be vacuous. */
    (void)sim_swarm_step(swarm, SIM_OP_PUT, swarm->scenario->duration_ns - MS(1), "last");
}

bool sim_swarm_storm_metadata(struct swarm *swarm)
{
    struct storm storm = {.swarm = swarm};
    bool has_storm = false;

    for (size_t i = 0; i < swarm->scenario->faults_count; i++) {
        const struct sim_fault *fault = &swarm->scenario->faults[i];

        has_storm |= fault->triggered && fault->on.event != SIM_EVENT_TRIMMED; /* one day waits for that */
    }
    if (!has_storm)
        return false;
    struct dfs_settings *settings = &swarm->scenario->cluster.settings;

    settings->lead_timeout_ns = MS(100) * roll(&storm, 5, 40);
    settings->checkpoint_copies = roll(&storm, 1, swarm->scenario->cluster.metadata);
    if (one_in(&storm, 3))
        settings->journal_room_bytes = 64000 * magnitude(&storm, 3);
    for (int64_t left = roll(&storm, 1, 5); left > 0; left--)
        aim(&storm, host_of(&storm, one_in(&storm, 2) ? SIM_HOST_LEADER : SIM_HOST_META));
    return true;
}
