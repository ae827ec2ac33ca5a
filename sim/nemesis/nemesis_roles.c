/* Resolves the hosts "leader", "standby" and "spare" in the simulated cluster. */
#include "sim/nemesis/nemesis_internal.h"

#include "sim/nemesis/features.h"
#include "sim/scenario/roles.h"

static struct sim_roles roles_now(struct sim_cluster *cluster)
{
    const struct sim_in_sync in_sync = sim_in_sync_now(cluster);
    struct sim_roles roles = {.count = sim_cluster_metas(cluster), .is_streamed = in_sync.is_streamed};

    for (uint32_t i = 0; i < roles.count; i++) {
        const struct sim_host *host = sim_cluster_meta_node(cluster, i)->host;

        roles.is_up[i] = sim_host_is_up(host);
        roles.is_in_sync[i] = in_sync.has[i];
        if (host == sim_cluster_meta_host(cluster))
            roles.leader = i;
    }
    return roles;
}

void sim_nemesis_hosts_now(const struct sim_nemesis *nemesis, const struct sim_host_refs *refs,
                           struct sim_host_set *set)
{
    const struct sim_roles roles = roles_now(nemesis->run->cluster);
    struct sim_host_refs resolved = *refs;

    (void)sim_roles_resolve(&roles, &resolved);
    sim_host_refs_expand(&resolved, sim_scenario_hosts(nemesis->run->scenario), set);
}

bool sim_nemesis_resolve_roles(const struct sim_nemesis *nemesis, struct sim_fault *fault)
{
    const struct sim_roles roles = roles_now(nemesis->run->cluster);

    return sim_roles_resolve_fault(&roles, fault);
}
