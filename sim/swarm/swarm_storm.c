/* swarm_storm.c - aims faults at the moments in which a machine changes its state, or a message is on its way. */
#include "sim/swarm/swarm_internal.h"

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

/* Any event -------------------------------------------------------------------------------------------------------- */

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
    return !has_word(SWARM_MOUNT_MACHINES " recovery clone snapshot", gate->machine);
}

static const struct dfs_gate *gate_of(struct storm *storm, struct sim_host_ref host)
{
    const bool is_mount = host.kind == SIM_HOST_CLIENT && host.index < scenario_of(storm)->cluster.mounts;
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
    add_host(&on->host, host);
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
    const bool is_to_client = sim_host_ref_is_client(host) || (is_metadata(host) && one_in(storm, 2));

    *on = (struct sim_trigger){.event = SIM_EVENT_MESSAGE, .nth = magnitude(storm, 5)};
    on->message = is_to_client ? ONE_OF(storm, to_clients) : ONE_OF(storm, to_data);
    add_host(is_metadata(host) ? &on->from : &on->to, host);
}

static void on_storage(struct storm *storm, struct sim_host_ref host, struct sim_trigger *on)
{
    *on = (struct sim_trigger){.event = SIM_EVENT_DISK_OPERATION, .nth = magnitude(storm, 6)};
    add_host(&on->host, host);
    if (scenario_of(storm)->cluster.metadata > 1 && is_metadata(host) && one_in(storm, 2))
        on->event = SIM_EVENT_JOURNAL_OPERATION;
    else
        on->operation = (int)roll(storm, 1, DFS_DISK_FORGET);
}

/* Adds a fault that follows the event at once or within a few disk operations. It mostly hits the event's host. */
static void strike_on(struct storm *storm, struct sim_host_ref host, const struct sim_trigger *on)
{
    struct sim_fault *fault = sim_storm_strike(storm, one_in(storm, 4) ? sim_storm_any_host(storm) : host);

    fault->at_ns = 0;
    fault->triggered = true;
    fault->on = *on;
    fault->after_ns = one_in(storm, 3) ? 0 : 100000 * magnitude(storm, 11);
}

/* A fault, and often a second one during the recovery from it. */
void sim_storm_aim(struct storm *storm, struct sim_host_ref host)
{
    if (host.kind == SIM_HOST_ALL_DATA)
        host = sim_storm_host(storm, SIM_HOST_DATA);
    const int64_t kind = roll(storm, 0, sim_host_ref_is_client(host) ? 2 : 3);
    struct sim_trigger on;

    (kind < 2 ? on_transition : kind == 2 ? on_message : on_storage)(storm, host, &on);
    strike_on(storm, host, &on);
    if (one_in(storm, 2))
        return;
    on = (struct sim_trigger){.event = SIM_EVENT_RESTARTED, .nth = 1};
    if (is_metadata(host) && one_in(storm, 2))
        on.event = scenario_of(storm)->cluster.metadata > 1 ? SIM_EVENT_FAILOVER : SIM_EVENT_CHECKPOINT;
    else
        add_host(&on.host, host);
    strike_on(storm, host, &on);
}

/* Background work -------------------------------------------------------------------------------------------------- */

/* Each starts work that takes many steps, and returns the message of one such step. */

static uint32_t start_drain(struct storm *storm, int64_t at_ns)
{
    static const uint32_t steps[] = {DFS_MSG_COPY, DFS_MSG_COPY_DONE, DFS_MSG_VERIFY_DONE, DFS_MSG_REMOVE_BLOCK};
    const struct sim_host_ref host = sim_storm_host(storm, SIM_HOST_DATA);

    add_host(&sim_swarm_fault(storm->swarm, SIM_FAULT_DRAIN, at_ns, MS(roll(storm, 500, 9000)))->hosts, host);
    return ONE_OF(storm, steps);
}

static uint32_t start_replication(struct storm *storm, int64_t at_ns)
{
    static const uint32_t steps[] = {DFS_MSG_REPLICATION_PAGE, DFS_MSG_COPY_DONE, DFS_MSG_VERIFY, DFS_MSG_VERIFY_DONE};
    struct swarm *swarm = storm->swarm;

    sim_swarm_fault(swarm, SIM_FAULT_REPLICATION, at_ns, 0)->replicas = swarm->scenario->cluster.replication + 1;
    sim_swarm_fault(swarm, SIM_FAULT_REPLICATION, at_ns + MS(roll(storm, 1, 4000)), 0)->replicas =
        swarm->scenario->cluster.replication;
    return ONE_OF(storm, steps);
}

static uint32_t start_expiry(struct storm *storm, int64_t at_ns)
{
    scenario_of(storm)->cluster.settings.trash_keep_ns = at_ns / S(1) * S(1);
    return one_in(storm, 2) ? DFS_MSG_REMOVE_BLOCK : DFS_MSG_REMOVE_DONE;
}

void sim_storm_background(struct storm *storm)
{
    static uint32_t (*const starts[])(struct storm *, int64_t) = {start_drain, start_replication, start_expiry};
    uint32_t (*const start)(struct storm *, int64_t) = ONE_OF(storm, starts);
    const uint32_t message = start(storm, S(1) + moment(storm) / 2);

    for (int64_t left = roll(storm, 1, 3); left > 0; left--) {
        const struct sim_trigger on = {.event = SIM_EVENT_MESSAGE, .message = message, .nth = magnitude(storm, 4)};

        strike_on(storm, sim_storm_host(storm, one_in(storm, 2) ? SIM_HOST_LEADER : SIM_HOST_DATA), &on);
    }
}

/* One subsystem ---------------------------------------------------------------------------------------------------- */

static struct sim_host_ref host_of_role(struct storm *storm, const struct dfs_gate *const *gates)
{
    const struct sim_scenario *scenario = scenario_of(storm);

    if (gates == dfs_files_gates)
        return (struct sim_host_ref){SIM_HOST_CLIENT, (uint16_t)roll(storm, 0, scenario->cluster.mounts - 1)};
    if (gates == dfs_meta_gates)
        return sim_storm_host(storm, one_in(storm, 4) ? SIM_HOST_META : SIM_HOST_LEADER);
    if (gates == dfs_data_gates || gates == dfs_auth_gates)
        return sim_storm_host(storm, gates == dfs_data_gates ? SIM_HOST_DATA : SIM_HOST_AUTH);
    return sim_storm_host(storm, SIM_HOST_GATEWAY);
}

/* Every edge is as likely as any other, however seldom runs take it. A rare one occurs only once or twice, so most
 * triggers wait for no more. The fault hits the machine's host or a peer. */
static void aim_at_gate(struct storm *storm, const struct dfs_gate *const *gates, const struct dfs_gate *gate)
{
    const struct sim_host_ref host = host_of_role(storm, gates);
    const enum sim_host_kind peer = is_metadata(host) ? SIM_HOST_CLIENT : SIM_HOST_LEADER;
    struct sim_trigger on;

    on_edge(storm, gate, host, &on);
    strike_on(storm, one_in(storm, 3) ? sim_storm_host(storm, peer) : host, &on);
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
    if (has_word("pack data erasure", area))
        return sim_storm_host(storm, SIM_HOST_DATA);
    if (has_word("journal stream leader recall version file snapshot storage", area))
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
        strike_on(storm, one_in(storm, 4) ? sim_storm_host(storm, SIM_HOST_LEADER) : host_of_mark(storm, area), &on);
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
    strike_on(storm, one_in(storm, 2) ? sim_storm_any_host(storm) : sim_storm_host(storm, SIM_HOST_LEADER), &on);
}

int64_t sim_storm_blockade(struct storm *storm, const uint32_t *messages)
{
    const int64_t request_ns = scenario_of(storm)->cluster.settings.request_timeout_ns;
    const int64_t timeout_ns = one_in(storm, 3) ? (int64_t)DFS_SESSION_TIMEOUT_NS : request_ns;
    const struct sim_fault *fault = fail_message(storm, messages, timeout_ns / 10 * roll(storm, 11, 25));

    return fault->at_ns + fault->for_ns;
}

void sim_storm_await_mark(struct storm *storm, struct sim_fault *fault, const char *mark, int64_t most_ns)
{
    fault->triggered = true;
    fault->after_ns = most_ns / 1024 * (magnitude(storm, 10) - 1);
    fault->on = (struct sim_trigger){.event = SIM_EVENT_MARK, .nth = 1};
    (void)snprintf(fault->on.mark, sizeof fault->on.mark, "%s", mark);
}

void sim_storm_interrupt(struct storm *storm, struct sim_host_ref host, const char *machine, const char *const *states)
{
    int64_t count = 1;

    if (one_in(storm, 2))
        return;
    while (states[count] != NULL)
        count++;
    struct sim_fault *fault = sim_swarm_fault_of(storm->swarm, SIM_FAULT_CRASH, 0, MS(50) * magnitude(storm, 5), host);

    fault->unsynced = (int)roll(storm, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_CACHED);
    fault->after_ns = one_in(storm, 3) ? 0 : 100000 * magnitude(storm, 8);
    fault->triggered = true;
    fault->on = (struct sim_trigger){.event = SIM_EVENT_TRANSITION, .nth = 1};
    add_host(&fault->on.host, host);
    (void)snprintf(fault->on.machine, sizeof fault->on.machine, "%s", machine);
    (void)snprintf(fault->on.enters, sizeof fault->on.enters, "%s", states[roll(storm, 0, count - 1)]);
}
