/* swarm_durability.c - draws files that are not synced, and replicas that no checksum shows to be damaged. */
#include "sim/swarm/swarm_internal.h"

#include <stdio.h>

/* Percentage of seeds that mix both durabilities. */
#define ASYNC_PERCENT 15

/* Percentage of sealed seeds with a forged disk. */
#define FORGED_PERCENT 20

/* Percentage of broad seeds in which forged replicas meet trims and drains. */
#define DISPUTES_PERCENT 10

/* The values of `durability` in a workload. */
enum { WORK_SYNC = 1, WORK_ASYNC };

/* Small files that nobody overwrites, so that damage to them is still there at the end. */
static struct sim_work *kept_files(struct swarm *swarm, enum sim_operation_kind kind, int64_t at_ns)
{
    struct sim_work *step = sim_swarm_step(swarm, kind, at_ns, "kept/{n}");

    step->repeat = (struct sim_repeat){.every_ns = MS(50), .until_ns = at_ns + S(1), .until_seen = true};
    return step;
}

void sim_swarm_async(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;
    const bool is_default = chance(swarm, DRAW_DURABILITY, 1, 50);

    if (!chance(swarm, DRAW_DURABILITY, 0, ASYNC_PERCENT))
        return;
    struct sim_work *other = sim_scenario_work(scenario);
    const struct sim_work *mix = &scenario->works[0];

    /* A second mix on the same paths, so that versions of one durability are composed of blocks of the other. */
    other->is_mix = true;
    other->to_seen = mix->to_seen;
    other->to_ns = mix->to_ns;
    sim_host_refs_add(&other->clients, SIM_HOST_ALL_CLIENTS, 0);
    other->rate_millionths = mix->rate_millionths / 2;
    other->paths = mix->paths;
    other->folders = mix->folders;
    other->size = mix->size;
    other->size_seen = true;
    other->weights[SIM_OP_PUT] = 4;
    other->weights[SIM_OP_APPEND] = 1;
    other->durability = is_default ? WORK_SYNC : WORK_ASYNC;
    kept_files(swarm, SIM_OP_PUT, 0)->durability = WORK_ASYNC;
    if (is_default)
        scenario->cluster.settings.durability = DFS_SETTING_DURABILITY_ASYNC;
    if (swarm->beyond)
        return;
    /* The checkers still object to any loss that no power failure explains. */
    struct sim_expect *lost = sim_scenario_expect(scenario);

    lost->kind = SIM_EXPECT_LOST;
    lost->at_least_seen = true;
    if (!chance(swarm, DRAW_DURABILITY, 8, 50))
        return;
    /* The server is back before repair would replace its torn replicas anyway. */
    struct sim_fault *reboot = sim_swarm_fault(swarm, SIM_FAULT_CRASH, MS(700), MS(50));

    reboot->unsynced = SIM_UNSYNCED_TORN;
    /* A fault that is drawn later may shrink the cluster, but not below the replication. */
    const int64_t host = between(swarm, DRAW_DURABILITY, 9, 0, swarm->data - 1) % scenario->cluster.replication;

    sim_host_refs_add(&reboot->hosts, SIM_HOST_DATA, (uint32_t)host);
}

bool sim_swarm_forged(struct swarm *swarm)
{
    if (swarm->scenario->cluster.settings.data_transport != DFS_SETTING_DATA_TRANSPORT_SEALED ||
        !chance(swarm, DRAW_DURABILITY, 2, FORGED_PERCENT))
        return false;
    const int64_t at_ns = MS(100) * between(swarm, DRAW_DURABILITY, 3, 50, 120);
    struct sim_fault *fault = sim_swarm_fault(swarm, SIM_FAULT_BIT_ROT, at_ns, 0);

    sim_host_refs_add(&fault->hosts, SIM_HOST_DATA, (uint32_t)between(swarm, DRAW_DURABILITY, 4, 0, swarm->data - 1));
    fault->blocks = between(swarm, DRAW_DURABILITY, 5, 100, 1000);
    fault->undetectable = true;
    (void)kept_files(swarm, SIM_OP_PUT, 0);
    (void)kept_files(swarm, SIM_OP_GET, at_ns + MS(100));
    sim_swarm_holds_nothing(swarm); /* those files are not sealed */
    if (chance(swarm, DRAW_DURABILITY, 6, 50)) {
        fault =
            sim_swarm_fault(swarm, SIM_FAULT_CRASH, at_ns + MS(100) * between(swarm, DRAW_DURABILITY, 7, 20, 70), S(1));
        fault->unsynced = SIM_UNSYNCED_SEEDED;
        sim_host_refs_add(&fault->hosts, SIM_HOST_META, 0);
    }
    return true;
}

static struct sim_fault *fault_of_server(struct swarm *swarm, enum sim_fault_kind kind, uint64_t number, int64_t for_ns)
{
    struct sim_fault *fault =
        sim_swarm_fault(swarm, kind, MS(between(swarm, DRAW_DURABILITY, number, 4100, 7000)), for_ns);

    sim_host_refs_add(&fault->hosts, SIM_HOST_DATA,
                      (uint32_t)between(swarm, DRAW_DURABILITY, number + 1, 0, swarm->data - 1));
    return fault;
}

/* Any combination of an eviction, a drain and a lower replication. */
static void make_surplus(struct swarm *swarm)
{
    const int64_t causes = between(swarm, DRAW_DURABILITY, 30, 1, 7);

    if ((causes & 1) != 0)
        (void)fault_of_server(swarm, chance(swarm, DRAW_DURABILITY, 31, 50) ? SIM_FAULT_CRASH : SIM_FAULT_PAUSE, 32,
                              swarm->recovery_ns);
    if ((causes & 2) != 0)
        (void)fault_of_server(swarm, SIM_FAULT_DRAIN, 34, chance(swarm, DRAW_DURABILITY, 36, 30) ? S(4) : 0);
    if ((causes & 4) != 0)
        sim_swarm_fault(swarm, SIM_FAULT_REPLICATION, MS(between(swarm, DRAW_DURABILITY, 37, 4100, 9000)), 0)
            ->replicas = swarm->replication - 1;
}

bool sim_swarm_disputes(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;

    if (swarm->beyond || !chance(swarm, DRAW_DURABILITY, 20, DISPUTES_PERCENT))
        return false;
    struct sim_fault *fault = sim_swarm_fault(swarm, SIM_FAULT_BIT_ROT, S(4), 0);

    /* The forgers may be the majority, but each block keeps an intact replica. */
    for (int64_t host = between(swarm, DRAW_DURABILITY, 21, 1, swarm->replication - 1); host > 0; host--)
        sim_host_refs_add(&fault->hosts, SIM_HOST_DATA, (uint32_t)host - 1);
    fault->blocks = 1000;
    fault->undetectable = true;
    (void)snprintf(fault->prefix, sizeof fault->prefix, "kept/");
    scenario->cluster.settings.ack = DFS_SETTING_ACK_ALL;
    scenario->cluster.settings.durability = DFS_SETTING_DURABILITY_SYNC;
    scenario->cluster.metadata = swarm->metadata;
    scenario->admin.resolve = true;
    sim_swarm_holds_nothing(swarm);
    (void)kept_files(swarm, SIM_OP_PUT, 0);
    /* Nobody reads unsealed files before the operator has resolved them, because dfs may return the forgery. */
    if (scenario->cluster.settings.data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED &&
        chance(swarm, DRAW_DURABILITY, 22, 50))
        (void)kept_files(swarm, SIM_OP_GET, MS(between(swarm, DRAW_DURABILITY, 23, 4100, 18000)));
    make_surplus(swarm);
    if (chance(swarm, DRAW_DURABILITY, 24, 30)) {
        fault = sim_swarm_fault(swarm, SIM_FAULT_CRASH, MS(between(swarm, DRAW_DURABILITY, 25, 5000, 18000)), S(1));
        sim_host_refs_add(&fault->hosts, SIM_HOST_META, 0);
    }
    for (uint32_t host = 0; host < swarm->data; host++) /* so that none joins late */
        sim_swarm_occupy(swarm, host, 0, scenario->duration_ns);
    return true;
}
