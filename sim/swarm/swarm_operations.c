#include "sim/swarm/swarm_operations.h"

#include "core/base/mem.h"
#include "core/wire/capability.h"

#define SECONDARY_PERCENT 50 /* of the seeds that change accounts */
#define PROMOTE_PERCENT 40   /* of those */
#define RELEASES_PERCENT 15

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

/* Version 1 has no directories, appends, purges or encryption. */
static bool needs_protocol_5(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->works_count; i++) {
        const struct sim_work *work = &scenario->works[i];

        if (work->weights[SIM_OP_APPEND] > 0 || work->kind >= SIM_OP_PURGE)
            return true;
    }
    return sim_scenario_has_folders(scenario) || has_fault(scenario, SIM_FAULT_REBALANCE) ||
           has_fault(scenario, SIM_FAULT_START_ON) || has_fault(scenario, SIM_FAULT_REPLICATION) ||
           scenario->cluster.settings.data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED;
}

void sim_swarm_releases(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;
    struct sim_cluster_words *cluster = &scenario->cluster;

    if (cluster->recommended || cluster->erasure || !chance(swarm, DRAW_RELEASES, 0, RELEASES_PERCENT))
        return;
    /* Mounts have sessions since version 6. */
    const bool is_recent = sim_scenario_mounts(scenario) > 0 || chance(swarm, DRAW_RELEASES, 999, 30);
    const int64_t protocol = is_recent ? between(swarm, DRAW_RELEASES, 998, DFS_PROTOCOL_6, DFS_PROTOCOL_7)
                             : needs_protocol_5(scenario) || swarm->metadata > 1 ? DFS_PROTOCOL_5
                                                                                 : DFS_PROTOCOL_1;

    for (uint32_t host = 1; host < 2 + cluster->data + cluster->clients; host++) {
        if (chance(swarm, DRAW_RELEASES, host, 50))
            continue;
        cluster->owns = dfs_realloc_array(cluster->owns, cluster->owns_count + 1, sizeof *cluster->owns);
        struct sim_own *own = &cluster->owns[cluster->owns_count++];

        *own = (struct sim_own){.protocol = protocol,
                                .upgraded_ns = S(1) * between(swarm, DRAW_RELEASES, 1000 + host, 1, 10)};
        sim_host_refs_add_number(&own->hosts, sim_scenario_hosts(scenario), host);
    }
}
