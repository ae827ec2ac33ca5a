/* swarm_durability.c - draws files that are not synced, and sealed replicas that no checksum shows to be damaged. */
#include "sim/swarm/swarm_internal.h"

/* Percentage of seeds without directory operations that mix both durabilities. */
#define ASYNC_PERCENT 12

/* Percentage of sealed seeds with a forged disk. */
#define FORGED_PERCENT 20

/* The values of `durability` in a workload. */
enum { WORK_SYNC = 1, WORK_ASYNC };

void sim_swarm_async(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;
    const bool is_default = chance(swarm, DRAW_DURABILITY, 1, 50);

    /* The model of directories does not know that a power failure may take back a file. */
    if (!chance(swarm, DRAW_DURABILITY, 0, ASYNC_PERCENT) || scenario->works[0].folders > 0)
        return;
    struct sim_work *other = sim_scenario_work(scenario);
    const struct sim_work *mix = &scenario->works[0];

    /* A second mix on the same paths, so that versions of one durability are composed of blocks of the other. */
    other->is_mix = true;
    other->to_ns = mix->to_ns;
    sim_host_refs_add(&other->clients, SIM_HOST_ALL_CLIENTS, 0);
    other->rate_millionths = mix->rate_millionths / 2;
    other->paths = mix->paths;
    other->size = mix->size;
    other->size_seen = true;
    other->weights[SIM_OP_PUT] = 4;
    other->weights[SIM_OP_APPEND] = 1;
    other->durability = is_default ? WORK_SYNC : WORK_ASYNC;
    if (is_default)
        scenario->cluster.settings.durability = DFS_SETTING_DURABILITY_ASYNC;
    if (swarm->beyond)
        return;
    /* The checkers still object to any loss that no power failure explains. */
    struct sim_expect *lost = sim_scenario_expect(scenario);

    lost->kind = SIM_EXPECT_LOST;
    lost->at_least_seen = true;
}

bool sim_swarm_forged(struct swarm *swarm)
{
    if (swarm->scenario->cluster.settings.data_transport != DFS_SETTING_DATA_TRANSPORT_SEALED ||
        !chance(swarm, DRAW_DURABILITY, 2, FORGED_PERCENT))
        return false;
    const int64_t at_ns = MS(100) * between(swarm, DRAW_DURABILITY, 3, 30, 100);
    struct sim_fault *fault = sim_swarm_fault(swarm, SIM_FAULT_BIT_ROT, at_ns, 0);

    sim_host_refs_add(&fault->hosts, SIM_HOST_DATA, (uint32_t)between(swarm, DRAW_DURABILITY, 4, 0, swarm->data - 1));
    fault->blocks = between(swarm, DRAW_DURABILITY, 5, 5, 100);
    fault->undetectable = true;
    sim_swarm_holds_nothing(swarm); /* those files are not sealed */
    if (chance(swarm, DRAW_DURABILITY, 6, 50)) {
        fault =
            sim_swarm_fault(swarm, SIM_FAULT_CRASH, at_ns + MS(100) * between(swarm, DRAW_DURABILITY, 7, 10, 80), S(1));
        fault->unsynced = SIM_UNSYNCED_SEEDED;
        sim_host_refs_add(&fault->hosts, SIM_HOST_META, 0);
    }
    return true;
}
