/* swarm_stream.c - the streamed journal, and the incidents that change its in-sync set at the worst moments. */
#include "sim/swarm/swarm_internal.h"

static struct sim_fault *add(struct storm *storm, enum sim_fault_kind kind, int64_t at_ns, int64_t least_ms,
                             int64_t most_ms)
{
    struct sim_fault *fault = sim_swarm_fault(storm->swarm, kind, at_ns, MS(roll(storm, least_ms, most_ms)));

    if (kind == SIM_FAULT_CRASH)
        fault->unsynced = (int)roll(storm, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_CACHED);
    return fault;
}

/* A member is late and returns, its replacement is late too, and the leader does not learn what etcd has done. */
static void uncertain_change(struct storm *storm, int64_t at_ns)
{
    const int64_t standbys = scenario_of(storm)->cluster.metadata - 1;
    const int64_t late = roll(storm, 0, standbys - 1);
    const bool crashes_leader = one_in(storm, 3);
    struct sim_fault *fault = add(storm, SIM_FAULT_JOURNAL, at_ns, 1000, 4000);

    fault->journal = one_in(storm, 2) ? SIM_JOURNAL_LOST_ANSWERS : SIM_JOURNAL_LATE_OPERATIONS;
    fault->log_operation = 1 + DFS_LOG_CLAIM;
    add_host(&add(storm, SIM_FAULT_PAUSE, at_ns + MS(1), 300, 900)->hosts, HOST(META, 1 + late));
    fault = add(storm, crashes_leader ? SIM_FAULT_CRASH : SIM_FAULT_PAUSE, 0, 300, 2000);
    add_host(&fault->hosts, crashes_leader ? HOST(LEADER, 0) : HOST(META, 1 + (late + 1) % standbys));
    sim_storm_await_mark(storm, fault, "stream.member_replaced", crashes_leader ? MS(600) : MS(1));
}

/* The first server is most often the leader. */
static void cut_off_first(struct storm *storm, int64_t at_ns, int64_t least_ms, int64_t most_ms)
{
    struct sim_fault *fault = add(storm, SIM_FAULT_PARTITION, at_ns, least_ms, most_ms);

    fault->groups_count = 2;
    for (int64_t i = 0; i < scenario_of(storm)->cluster.metadata; i++)
        add_host(&fault->groups[i != 0], HOST(META, i));
}

/* Clients and etcd still reach the leader, whose last batches are never committed. */
static void leader_without_standbys(struct storm *storm, int64_t at_ns)
{
    cut_off_first(storm, at_ns, 300, 8000);
}

/* The old leader does not know that it is deposed, and returns to a successor that has restarted. */
static void leader_returns(struct storm *storm, int64_t at_ns)
{
    sim_swarm_cut(storm->swarm, at_ns, MS(roll(storm, 5000, 6000)), HOST(META, 0), HOST(JOURNAL, 0));
    cut_off_first(storm, at_ns, 2700, 3500);
    struct sim_fault *fault = add(storm, SIM_FAULT_CRASH, 0, 20, 200);

    add_host(&fault->hosts, HOST(LEADER, 0));
    sim_storm_await_mark(storm, fault, "stream.tail_inherited", MS(20));
}

/* All servers lose power, and one of them returns with less than it had synced. */
void sim_storm_rollback(struct storm *storm)
{
    const struct sim_host_ref victim = sim_storm_host(storm, SIM_HOST_META);
    const int64_t at_ns = MS(roll(storm, 3000, 10000));
    struct sim_fault *fault = add(storm, SIM_FAULT_CRASH, at_ns, 100, 4000);

    for (int64_t i = 0; i < scenario_of(storm)->cluster.metadata; i++) {
        if (i != victim.index)
            add_host(&fault->hosts, HOST(META, i));
    }
    fault = sim_swarm_fault_of(storm->swarm, SIM_FAULT_START_ON, at_ns, 0, victim);
    fault->disk = one_in(storm, 4) ? SIM_START_EMPTY : SIM_START_OLDER;
    fault->taken_seen = fault->disk == SIM_START_OLDER;
    fault->taken_ns = fault->taken_seen ? at_ns - MS(1 << roll(storm, 5, 10)) : 0;
}

void sim_swarm_stream(struct swarm *swarm)
{
    static void (*const incidents[])(struct storm *, int64_t) = {uncertain_change, uncertain_change,
                                                                 leader_without_standbys, leader_returns};
    struct storm *storm = &(struct storm){swarm, DRAW_STREAM, 0};
    struct sim_scenario *scenario = swarm->scenario;
    struct sim_cluster_words *cluster = &scenario->cluster;

    /* Each half of a pair may have the only copy of the last changes, so neither disk may be damaged. */
    cluster->stream_pair = cluster->metadata == 2 && !swarm->is_scripted && one_in(storm, 3);
    if (cluster->metadata < 3 && !cluster->stream_pair)
        return;
    if (cluster->stream_pair && one_in(storm, 2))
        scenario->admin.features_ns = moment(storm) / 2;
    if (one_in(storm, 2))
        cluster->bounds.meta_backlog_bytes = 1024;
    if (swarm->is_scripted || scenario->duration_ns < S(10) || !one_in(storm, 3))
        return;
    const int64_t at_ns = MS(roll(storm, 3000, scenario->duration_ns / MS(2)));

    cluster->journal.external = true; /* etcd must outlast two metadata servers */
    ONE_OF(storm, incidents)(storm, at_ns);
}
