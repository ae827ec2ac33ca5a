/* swarm_auth.c - faults of the auth servers while accounts change, and their handovers. */
#include "sim/swarm/swarm_internal.h"

static bool has_auth_fault(const struct swarm *swarm)
{
    const struct sim_scenario *scenario = swarm->scenario;
    struct sim_host_set hosts = {{0}};

    for (size_t i = 0; i < scenario->faults_count; i++)
        sim_host_refs_expand(&scenario->faults[i].hosts, sim_scenario_hosts(scenario), &hosts);
    return sim_host_set_has(&hosts, 0) || sim_swarm_has_fault(swarm, SIM_FAULT_ROTATE_KEYS);
}

/* One auth server crashes, pauses, or loses the metadata servers, the other auth server or both. */
static void fail_server(struct storm *storm, uint32_t server, int64_t at_ns, int64_t for_ns)
{
    const int64_t how = roll(storm, 0, 5);

    if (how <= 2)
        (void)sim_swarm_fault_of(storm->swarm, how < 2 ? SIM_FAULT_CRASH : SIM_FAULT_PAUSE, at_ns, for_ns,
                                 HOST(AUTH, server));
    if (how > 2 && how != 3)
        sim_swarm_cut(storm->swarm, at_ns, for_ns, HOST(AUTH, server), HOST(ALL_META, 0));
    if (how > 2 && how != 4)
        sim_swarm_cut(storm->swarm, at_ns, for_ns, HOST(AUTH, server), HOST(AUTH, 1 - server));
}

static void hand_over(struct storm *storm)
{
    struct swarm *swarm = storm->swarm;
    const int64_t at_ns = MS(roll(storm, 4000, 7000));
    const int64_t for_ns = MS(roll(storm, 9000, 16000));

    swarm->scenario->cluster.auth = 2;
    swarm->scenario->cluster.auth_handover = true;
    (void)sim_swarm_fault_of(swarm, SIM_FAULT_CONTROL_HOSTS, MS(500), 0, HOST(ALL_META, 0));
    if (one_in(storm, 5)) {
        (void)sim_swarm_fault_of(swarm, SIM_FAULT_DISK_FULL, at_ns, for_ns + S(11), HOST(AUTH, one_in(storm, 3)));
        raise_to(&swarm->scenario->duration_ns, S(35)); /* a primary that stays in office shows only then */
    } else if (swarm->scenario->admin.accounts_ns > 0 && one_in(storm, 2)) {
        /* For longer than the secondary's lease, while clients still reach it. */
        sim_swarm_cut(swarm, at_ns, for_ns, HOST(AUTH, 1), HOST(AUTH, 0));
        if (!one_in(storm, 3))
            sim_swarm_cut(swarm, at_ns, for_ns, HOST(AUTH, 1), HOST(ALL_META, 0));
    } else {
        const int64_t later_ns = MS(one_in(storm, 3) ? roll(storm, 8000, 12000) : roll(storm, -3500, 0));

        fail_server(storm, 0, at_ns, for_ns);
        sim_storm_interrupt(storm, HOST(AUTH, 1), "auth_role", (const char *const[]){"PROMOTING", "PRIMARY", NULL});
        if (one_in(storm, 2)) /* the secondary misses the last changes, or fails while it takes over */
            fail_server(storm, 1, at_ns + later_ns, MS(roll(storm, 500, 5000)));
    }
}

/* Just after actions of the operator, while their changes are being written. */
static void interrupt_changes(struct storm *storm)
{
    static const enum sim_fault_kind kinds[] = {SIM_FAULT_CRASH, SIM_FAULT_CRASH, SIM_FAULT_DISK_FULL, SIM_FAULT_PAUSE};
    const int64_t interval_ns = scenario_of(storm)->admin.accounts_ns;

    for (int64_t left = roll(storm, 1, 4); left > 0; left--) {
        const int64_t action_ns = moment(storm) / interval_ns * interval_ns;
        struct sim_fault *fault = sim_swarm_fault(storm->swarm, ONE_OF(storm, kinds), action_ns, 0);

        fault->at_ns += 100000 * roll(storm, 1, 60);
        fault->for_ns = MS(100) * roll(storm, 1, 30);
        add_host(&fault->hosts, sim_storm_host(storm, SIM_HOST_AUTH));
    }
}

void sim_swarm_auth(struct swarm *swarm)
{
    struct storm *storm = &(struct storm){swarm, DRAW_AUTH, 0};
    struct sim_cluster_words *cluster = &swarm->scenario->cluster;
    /* Only where accounts change can an outdated auth server be noticed. */
    const bool has_changes = swarm->scenario->admin.accounts_ns > 0;
    const bool may_add_server = !sim_swarm_has_fault(swarm, SIM_FAULT_CONTROL_HOSTS);

    if (cluster->metadata > 1 && may_add_server && roll(storm, 1, 100) <= (has_changes ? 70 : 15)) {
        hand_over(storm);
        return;
    }
    if (!has_changes || has_auth_fault(swarm))
        return;
    if (may_add_server && one_in(storm, 2))
        cluster->auth = 2;
    if (cluster->auth == 1 || !one_in(storm, 3)) {
        interrupt_changes(storm);
        return;
    }
    const int64_t at_ns = MS(100) * roll(storm, 20, 60);

    (void)sim_swarm_fault_of(swarm, SIM_FAULT_CRASH, at_ns, S(9), HOST(AUTH, 0));
    (void)sim_swarm_fault_of(swarm, SIM_FAULT_PROMOTE, at_ns + S(roll(storm, 2, 8)), 0, HOST(AUTH, 1));
}
