#include "sim/swarm/swarm_partial.h"

#define PARTIAL_PERCENT 5
#define DURATION_NS S(100)

enum failure {
    UNREACHABLE,
    UNREACHABLE_ONE_WAY,
    PORT_CLOSED,
    CONFINED,
    SOME_PEERS,
    NO_INODES,
    UNREADABLE,
    SLOW_DISK,
    CLIENT_CUT_OFF,
    FAILURE_COUNT
};

static void isolate(struct swarm *swarm, struct sim_fault *fault, uint32_t host, bool is_from_peers)
{
    fault->groups_count = 2;
    sim_host_refs_add(&fault->groups[1], SIM_HOST_DATA, host);
    sim_host_refs_add(&fault->groups[0], is_from_peers ? SIM_HOST_ALL_CLIENTS : SIM_HOST_CLIENT, 0);
    for (uint32_t i = 0; i < swarm->data && is_from_peers; i++) {
        if (i != host)
            sim_host_refs_add(&fault->groups[0], SIM_HOST_DATA, i);
    }
}

/* The host's firewall lets it connect to the metadata servers, but not to all or some of its peers. */
static void confine(struct swarm *swarm, struct sim_fault *fault, uint32_t host, uint32_t peers)
{
    fault->groups_count = 2;
    sim_host_refs_add(&fault->groups[0], SIM_HOST_DATA, host);
    for (uint32_t i = 1; i <= peers; i++)
        sim_host_refs_add(&fault->groups[1], SIM_HOST_DATA, (host + i) % swarm->data);
}

static void add_failure(struct swarm *swarm, uint64_t which, uint32_t host)
{
    static const enum sim_fault_kind kinds[FAILURE_COUNT] = {
        [UNREACHABLE] = SIM_FAULT_PARTITION,   [UNREACHABLE_ONE_WAY] = SIM_FAULT_PARTITION,
        [PORT_CLOSED] = SIM_FAULT_PARTITION,   [CONFINED] = SIM_FAULT_PARTITION,
        [SOME_PEERS] = SIM_FAULT_PARTITION,    [NO_INODES] = SIM_FAULT_DISK_FULL,
        [UNREADABLE] = SIM_FAULT_DISK_ERROR,   [SLOW_DISK] = SIM_FAULT_DISK_SLOW,
        [CLIENT_CUT_OFF] = SIM_FAULT_PARTITION};
    const enum failure failure = (enum failure)between(swarm, DRAW_PARTIAL, which, 0, FAILURE_COUNT - 1);
    const int64_t at_ns = MS(between(swarm, DRAW_PARTIAL, which + 1, 3000, 20000));
    const int64_t for_ns = DURATION_NS - S(2) - at_ns;
    struct sim_fault *fault = sim_swarm_fault(swarm, kinds[failure], at_ns, for_ns);

    sim_swarm_occupy(swarm, host, at_ns, DURATION_NS);
    if (fault->kind == SIM_FAULT_PARTITION) {
        if ((failure == CONFINED || failure == SOME_PEERS) && swarm->data > 1)
            confine(swarm, fault, host, failure == CONFINED ? swarm->data - 1 : swarm->data / 2);
        else
            isolate(swarm, fault, host, failure != CLIENT_CUT_OFF);
        fault->firewall = failure == PORT_CLOSED || failure == CONFINED;
        fault->one_way = fault->one_way_seen = failure == UNREACHABLE_ONE_WAY || fault->firewall;
        return;
    }
    sim_host_refs_add(&fault->hosts, SIM_HOST_DATA, host);
    if (failure == NO_INODES)
        fault->inodes = true;
    else if (failure == UNREADABLE)
        fault->operation = 1 + DFS_DISK_READ;
    else
        fault->factor = 1000;
}

bool sim_swarm_partial(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;
    const uint32_t host = (uint32_t)between(swarm, DRAW_PARTIAL, 1, 0, swarm->data - 1);

    if (!chance(swarm, DRAW_PARTIAL, 0, PARTIAL_PERCENT))
        return false;
    scenario->duration_ns = scenario->works[0].to_ns = DURATION_NS;
    scenario->works[0].rate_millionths /= 5;
    add_failure(swarm, 10, host);
    if (swarm->replication > 2 && chance(swarm, DRAW_PARTIAL, 2, 40))
        add_failure(swarm, 20, (host + 1) % swarm->data);
    /* An outage makes repair and trimming choose among the impaired servers. */
    if (chance(swarm, DRAW_PARTIAL, 3, 50)) {
        const int64_t at_ns = MS(between(swarm, DRAW_PARTIAL, 4, 10000, 25000));
        const int64_t for_ns = 2 * swarm->recovery_ns / 3;
        const uint32_t other = (host + 2) % swarm->data;

        sim_host_refs_add(&sim_swarm_fault(swarm, SIM_FAULT_CRASH, at_ns, for_ns)->hosts, SIM_HOST_DATA, other);
        sim_swarm_occupy(swarm, other, at_ns, at_ns + for_ns + swarm->recovery_ns);
    }
    return true;
}
