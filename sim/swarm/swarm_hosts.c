#include "sim/swarm/swarm_hosts.h"

#include "core/wire/message.h"

#define HOSTS 3
#define TURN_NS S(6)

static void take_down(struct storm *storm, uint32_t host, int64_t at_ns)
{
    struct sim_scenario *scenario = storm->swarm->scenario;
    const uint32_t per_host = (uint32_t)scenario->cluster.servers_per_host;
    const enum sim_fault_kind kind = one_in(storm, 2) ? SIM_FAULT_CRASH : SIM_FAULT_LEAVE;
    /* Some outages overlap the next one. */
    struct sim_fault *fault = sim_swarm_fault(storm->swarm, kind, at_ns, MS(roll(storm, 200, 9000)));

    for (uint32_t i = 0; i < per_host; i++)
        sim_host_refs_add(&fault->hosts, SIM_HOST_DATA, host * per_host + i);
    if (scenario->cluster.colocated && host < storm->swarm->metadata)
        sim_host_refs_add_number(&fault->hosts, sim_scenario_hosts(scenario),
                                 sim_host_meta(sim_scenario_hosts(scenario), host));
}

/* Replicas then go missing between their receipts and the commit. */
static void delay_commits(struct storm *storm)
{
    struct sim_fault *delay = sim_swarm_fault(storm->swarm, SIM_FAULT_DELAY, MS(roll(storm, 500, 9000)), TURN_NS);

    delay->message = DFS_MSG_PUT_COMMIT;
    delay->by_ns = MS(roll(storm, 2000, 4500));
    sim_host_refs_add(&delay->from, SIM_HOST_ALL, 0);
}

void sim_swarm_few_hosts(struct storm *storm)
{
    struct swarm *swarm = storm->swarm;
    struct sim_cluster_words *cluster = &swarm->scenario->cluster;
    const uint32_t first = (uint32_t)roll(storm, 0, HOSTS - 1);

    swarm->scenario->duration_ns = (HOSTS + 1) * TURN_NS;
    cluster->replication = cluster->settings.replication = swarm->replication = HOSTS;
    cluster->zones = 1;
    cluster->servers_per_host = one_in(storm, 4) ? 2 : 1;
    cluster->data = swarm->data = HOSTS * (uint32_t)cluster->servers_per_host;
    cluster->colocated = swarm->metadata > 1 && cluster->servers_per_host == 1;
    cluster->auth = cluster->colocated ? 2 : 1;
    cluster->settings.ack = DFS_SETTING_ACK_AVAILABLE;
    for (uint32_t i = 0; i < HOSTS; i++)
        take_down(storm, (first + i) % HOSTS, i * TURN_NS + MS(roll(storm, 1000, 3000)));
    if (one_in(storm, 2))
        delay_commits(storm);
}
