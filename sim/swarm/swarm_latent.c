#include "sim/swarm/swarm_latent.h"

#define LATENT_PERCENT 10
#define PASSING_PERCENT 4
#define DURATION_NS S(70)
#define MTU_BYTES 576

/* A lasting small MTU stops every large batch of deletions, so those of the workload must end before it. */
#define SETTLE_NS S(120)

/* Numbers within DRAW_PARTIAL. */
enum { WANTED = 100, PASSING, KIND, AT, DATA, META, WHOM, DIRECTION };

enum latent { METADATA_FILES, ACCOUNTS, MARKER, NEW_CONNECTIONS, LARGE_FRAMES };

static uint32_t pick(const struct swarm *swarm, uint64_t number, uint32_t count)
{
    return (uint32_t)between(swarm, DRAW_PARTIAL, number, 0, count - 1);
}

static void damage(struct swarm *swarm, enum latent latent, int64_t at_ns)
{
    struct sim_fault *fault = sim_swarm_fault(swarm, SIM_FAULT_BIT_ROT, at_ns, 0);

    fault->startup = true;
    if (latent == METADATA_FILES)
        sim_host_refs_add(&fault->hosts, SIM_HOST_META, pick(swarm, META, swarm->metadata));
    else if (latent == ACCOUNTS)
        sim_host_refs_add(&fault->hosts, SIM_HOST_AUTH, 0);
    else
        sim_host_refs_add(&fault->hosts, SIM_HOST_DATA, pick(swarm, DATA, swarm->data));
}

static void obstruct(struct swarm *swarm, enum latent latent, int64_t at_ns, int64_t for_ns)
{
    struct sim_fault *fault = sim_swarm_fault(swarm, SIM_FAULT_PARTITION, at_ns, for_ns);
    const uint32_t metadata_side = latent == LARGE_FRAMES && chance(swarm, DRAW_PARTIAL, DIRECTION, 30) ? 0 : 1;

    fault->groups_count = 2;
    fault->one_way = fault->one_way_seen = true;
    fault->firewall = latent == NEW_CONNECTIONS;
    fault->mtu_bytes = latent == LARGE_FRAMES ? MTU_BYTES : 0;
    sim_host_refs_add(&fault->groups[metadata_side], SIM_HOST_META, pick(swarm, META, swarm->metadata));
    if (chance(swarm, DRAW_PARTIAL, WHOM, 50))
        sim_host_refs_add(&fault->groups[1 - metadata_side], SIM_HOST_ALL_DATA, 0);
    else
        sim_host_refs_add(&fault->groups[1 - metadata_side], SIM_HOST_DATA, pick(swarm, DATA, swarm->data));
}

bool sim_swarm_latent(struct swarm *swarm)
{
    static const enum latent kinds[] = {METADATA_FILES,  METADATA_FILES,  ACCOUNTS,     MARKER,
                                        NEW_CONNECTIONS, NEW_CONNECTIONS, LARGE_FRAMES, LARGE_FRAMES};
    struct sim_scenario *scenario = swarm->scenario;
    const enum latent latent = kinds[pick(swarm, KIND, COUNT_OF(kinds))];

    if (swarm->beyond || !chance(swarm, DRAW_PARTIAL, WANTED, LATENT_PERCENT))
        return false;
    scenario->cluster.metadata = swarm->metadata;
    scenario->admin.commands = scenario->admin.quotas = scenario->admin.lifecycle = scenario->admin.lifecycle_acls = 0;
    /* An overflow makes a data server join again, which a lasting obstacle would prevent. */
    if (latent >= NEW_CONNECTIONS)
        scenario->cluster.bounds.meta_removals_per_node = DFS_META_MOST_removals_per_node;
    if (latent == LARGE_FRAMES)
        scenario->duration_ns += SETTLE_NS;
    if (latent < NEW_CONNECTIONS)
        damage(swarm, latent, between(swarm, DRAW_PARTIAL, AT, 10, 19) * (scenario->duration_ns / 20));
    else
        obstruct(swarm, latent, scenario->duration_ns - MS(1), 0);
    return true;
}

bool sim_swarm_obstructed(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;
    const int64_t at_ns = MS(between(swarm, DRAW_PARTIAL, AT, 3000, 15000));

    if (!chance(swarm, DRAW_PARTIAL, PASSING, PASSING_PERCENT))
        return false;
    scenario->duration_ns = scenario->works[0].to_ns = DURATION_NS;
    scenario->works[0].rate_millionths /= 3;
    sim_swarm_occupy(swarm, pick(swarm, DATA, swarm->data), at_ns, DURATION_NS);
    obstruct(swarm, pick(swarm, KIND, 2) == 0 ? NEW_CONNECTIONS : LARGE_FRAMES, at_ns, DURATION_NS - S(2) - at_ns);
    return true;
}
