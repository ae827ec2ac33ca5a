#include "sim/swarm/swarm_operations.h"

#define SECONDARY_PERCENT 50 /* of the seeds that change accounts */
#define PROMOTE_PERCENT 40   /* of those */

static bool has_fault(const struct sim_scenario *scenario, enum sim_fault_kind kind)
{
    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (scenario->faults[i].kind == kind)
            return true;
    }
    return false;
}

static bool has_auth_fault(const struct sim_scenario *scenario)
{
    struct sim_host_set hosts = {{0}};

    for (size_t i = 0; i < scenario->faults_count; i++)
        sim_host_refs_expand(&scenario->faults[i].hosts, sim_scenario_hosts(scenario), &hosts);
    return sim_host_set_has(&hosts, 0) || has_fault(scenario, SIM_FAULT_ROTATE_KEYS);
}

static struct sim_fault *auth_fault(struct swarm *swarm, enum sim_fault_kind kind, uint32_t server, int64_t at_ns,
                                    int64_t for_ns)
{
    struct sim_fault *fault = sim_swarm_fault(swarm, kind, at_ns, for_ns);

    sim_host_refs_add(&fault->hosts, SIM_HOST_AUTH, server);
    return fault;
}

void sim_swarm_auth(struct swarm *swarm)
{
    static const enum sim_fault_kind kinds[] = {SIM_FAULT_CRASH, SIM_FAULT_CRASH, SIM_FAULT_DISK_FULL, SIM_FAULT_PAUSE};
    struct sim_scenario *scenario = swarm->scenario;
    const int64_t interval_ns = scenario->admin.accounts_ns;

    if (interval_ns == 0)
        return;
    scenario->cluster.auth = 1 + chance(swarm, DRAW_ACCOUNTS, 0, SECONDARY_PERCENT);
    if (swarm->needs_auth || has_auth_fault(scenario))
        return;
    if (scenario->cluster.auth > 1 && chance(swarm, DRAW_ACCOUNTS, 1, PROMOTE_PERCENT)) {
        const int64_t at_ns = MS(100) * between(swarm, DRAW_ACCOUNTS, 2, 20, 60);

        (void)auth_fault(swarm, SIM_FAULT_CRASH, 0, at_ns, S(9));
        (void)auth_fault(swarm, SIM_FAULT_PROMOTE, 1, at_ns + S(1) * between(swarm, DRAW_ACCOUNTS, 3, 2, 8), 0);
        return;
    }
    for (uint64_t i = 1; i <= 4; i++) {
        /* Just after an action of the operator, while its change is being written. */
        const int64_t at_ns =
            S(4 * i) / interval_ns * interval_ns + 100000 * between(swarm, DRAW_ACCOUNTS, 10 * i, 1, 60);

        if (chance(swarm, DRAW_ACCOUNTS, 10 * i + 1, 60))
            (void)auth_fault(swarm, kinds[between(swarm, DRAW_ACCOUNTS, 10 * i + 2, 0, 3)],
                             (uint32_t)between(swarm, DRAW_ACCOUNTS, 10 * i + 3, 0, scenario->cluster.auth - 1), at_ns,
                             MS(100) * between(swarm, DRAW_ACCOUNTS, 10 * i + 4, 1, 30));
    }
}
