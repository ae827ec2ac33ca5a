#include "sim/swarm/swarm_stream.h"

#include <stdio.h>

#define PAIR_PERCENT 35     /* of the seeds with two metadata servers */
#define LATER_PERCENT 50    /* of those */
#define INCIDENT_PERCENT 50 /* of the seeds that can take one */

/* Numbers within DRAW_STREAM. Those of an incident follow. */
enum { WANTED, HAS_INCIDENT, WHICH, WHEN, BACKLOG, LATER, LATER_AT, INCIDENT };

struct incident {
    struct swarm *swarm;
    int64_t at_ns;
    uint64_t rolls;
};

static int64_t roll(struct incident *incident, int64_t low, int64_t high)
{
    return between(incident->swarm, DRAW_STREAM, INCIDENT + incident->rolls++, low, high);
}

static struct sim_fault *add(struct incident *incident, enum sim_fault_kind kind, int64_t least_ms, int64_t most_ms)
{
    struct sim_fault *fault =
        sim_swarm_fault(incident->swarm, kind, incident->at_ns, MS(roll(incident, least_ms, most_ms)));

    fault->unsynced =
        kind == SIM_FAULT_CRASH ? (int)roll(incident, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_CACHED) : fault->unsynced;
    return fault;
}

static uint32_t any_server(struct incident *incident)
{
    return (uint32_t)roll(incident, 0, incident->swarm->scenario->cluster.metadata - 1);
}

static void await_mark(struct incident *incident, struct sim_fault *fault, const char *mark, int64_t most_ms)
{
    fault->triggered = true;
    fault->after_ns = MS(roll(incident, 0, most_ms));
    fault->on = (struct sim_trigger){.event = SIM_EVENT_MARK, .nth = 1};
    (void)snprintf(fault->on.mark, sizeof fault->on.mark, "%s", mark);
}

/* A member is late and returns, its replacement is late too, and the leader does not learn what etcd has done. */
static void uncertain_change(struct incident *incident)
{
    const uint32_t standbys = (uint32_t)incident->swarm->scenario->cluster.metadata - 1;
    const uint32_t late = (uint32_t)roll(incident, 0, standbys - 1);
    struct sim_fault *fault = add(incident, SIM_FAULT_JOURNAL, 1000, 4000);

    fault->journal = roll(incident, 0, 1) == 0 ? SIM_JOURNAL_LOST_ANSWERS : SIM_JOURNAL_LATE_OPERATIONS;
    fault->log_operation = 1 + DFS_LOG_CLAIM;
    incident->at_ns += MS(1);
    sim_host_refs_add(&add(incident, SIM_FAULT_PAUSE, 300, 900)->hosts, SIM_HOST_META, 1 + late);
    const bool crashes_leader = roll(incident, 0, 2) == 0;

    fault = add(incident, crashes_leader ? SIM_FAULT_CRASH : SIM_FAULT_PAUSE, 300, 2000);
    if (crashes_leader)
        sim_host_refs_add(&fault->hosts, SIM_HOST_LEADER, 0);
    else
        sim_host_refs_add(&fault->hosts, SIM_HOST_META, 1 + (late + 1) % standbys);
    await_mark(incident, fault, "stream.member_replaced", crashes_leader ? 600 : 1);
}

/* The first server is most often the leader. */
static void cut_off_first(struct incident *incident, int64_t least_ms, int64_t most_ms)
{
    struct sim_fault *fault = add(incident, SIM_FAULT_PARTITION, least_ms, most_ms);

    fault->groups_count = 2;
    for (uint32_t i = 0; i < incident->swarm->scenario->cluster.metadata; i++)
        sim_host_refs_add(&fault->groups[i != 0], SIM_HOST_META, i);
}

/* Clients and etcd still reach the leader, whose last batches are never committed. */
static void leader_without_standbys(struct incident *incident)
{
    cut_off_first(incident, 300, 8000);
}

/* The old leader does not know that it is deposed, and returns to a successor that has restarted. */
static void leader_returns(struct incident *incident)
{
    struct sim_fault *fault = add(incident, SIM_FAULT_PARTITION, 5000, 6000);

    fault->groups_count = 2;
    sim_host_refs_add(&fault->groups[0], SIM_HOST_META, 0);
    sim_host_refs_add(&fault->groups[1], SIM_HOST_JOURNAL, 0);
    cut_off_first(incident, 2700, 3500);
    fault = add(incident, SIM_FAULT_CRASH, 20, 200);
    sim_host_refs_add(&fault->hosts, SIM_HOST_LEADER, 0);
    await_mark(incident, fault, "stream.tail_inherited", 20);
}

/* All servers lose power, and one of them returns with less than it had synced. */
static void disk_rolled_back(struct incident *incident)
{
    const uint32_t victim = any_server(incident);
    struct sim_fault *fault = add(incident, SIM_FAULT_CRASH, 100, 4000);

    for (uint32_t i = 0; i < incident->swarm->scenario->cluster.metadata; i++) {
        if (i != victim)
            sim_host_refs_add(&fault->hosts, SIM_HOST_META, i);
    }
    fault = sim_swarm_fault(incident->swarm, SIM_FAULT_START_ON, incident->at_ns, 0);
    sim_host_refs_add(&fault->hosts, SIM_HOST_META, victim);
    fault->disk = roll(incident, 0, 3) == 0 ? SIM_START_EMPTY : SIM_START_OLDER;
    fault->taken_seen = fault->disk == SIM_START_OLDER;
    fault->taken_ns = fault->taken_seen ? incident->at_ns - MS(1 << roll(incident, 5, 10)) : 0;
}

/* Expectations rely on the times of the other faults, and a lost disk is survivable only without a second failure. */
bool sim_swarm_takes_incident(const struct swarm *swarm, bool loses_disk)
{
    const struct sim_scenario *scenario = swarm->scenario;

    for (size_t i = 0; i < scenario->faults_count; i++) {
        const struct sim_fault *fault = &scenario->faults[i];
        const bool names_data = fault->hosts.count > 0 && fault->hosts.refs[0].kind == SIM_HOST_DATA;
        const bool rots_half_a_pair = scenario->cluster.stream_pair && fault->kind == SIM_FAULT_BIT_ROT && !names_data;

        if (fault->kind == SIM_FAULT_JOURNAL || fault->kind == SIM_FAULT_START_ON || fault->undetectable ||
            rots_half_a_pair ||
            (loses_disk && !names_data && (fault->triggered || fault->for_ns > 0 || fault->hosts.count > 0)))
            return false;
    }
    return scenario->expects_count == 0 && !swarm->beyond && !swarm->meta_has_its_day &&
           scenario->duration_ns >= S(10) && sim_swarm_may_have_troubles(scenario);
}

void sim_swarm_stream(struct swarm *swarm)
{
    static void (*const incidents[])(struct incident *) = {uncertain_change, uncertain_change, leader_without_standbys,
                                                           leader_returns};
    struct sim_scenario *scenario = swarm->scenario;
    struct sim_cluster_words *cluster = &scenario->cluster;

    cluster->stream_pair = cluster->metadata == 2 && chance(swarm, DRAW_STREAM, WANTED, PAIR_PERCENT);
    if (cluster->metadata < 3 && !cluster->stream_pair)
        return;
    if (cluster->stream_pair && chance(swarm, DRAW_STREAM, LATER, LATER_PERCENT))
        scenario->admin.features_ns = MS(between(swarm, DRAW_STREAM, LATER_AT, 1, scenario->duration_ns / MS(2)));
    if (chance(swarm, DRAW_STREAM, BACKLOG, 50))
        cluster->bounds.meta_backlog_bytes = 1024;
    if (!sim_swarm_takes_incident(swarm, false) || !chance(swarm, DRAW_STREAM, HAS_INCIDENT, INCIDENT_PERCENT))
        return;
    struct incident incident = {swarm, MS(between(swarm, DRAW_STREAM, WHEN, 3000, scenario->duration_ns / MS(2))), 0};

    sim_swarm_allow_for_late_repair(scenario);
    if (sim_swarm_takes_incident(swarm, true))
        disk_rolled_back(&incident);
    else
        incidents[between(swarm, DRAW_STREAM, WHICH, 0, COUNT_OF(incidents) - 1)](&incident);
}
