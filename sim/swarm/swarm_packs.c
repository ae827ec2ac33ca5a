#include "sim/swarm/swarm_packs.h"

#include <stdio.h>

#define POWER_CUTS_PERCENT 8
#define ERASES_PERCENT 30
#define TINY_LOGS_PERCENT 90
#define LOG_BYTES_MIN 16384

/* Numbers within DRAW_PACKS. Those of the cuts are multiples of CUT, plus an offset. */
enum { WANTED, TINY, LOG, CUTS, TRASH, RATE, ERASES, ERASE_CUT, ERASE_TORN, CUT = 10 };

/* With small blocks, most of these operations belong to a wrap or a rewrite. */
static void add_cut(struct swarm *swarm, uint64_t number)
{
    static const enum dfs_disk_verb verbs[] = {DFS_DISK_CREATE, DFS_DISK_PUBLISH, DFS_DISK_SYNC_DIR, DFS_DISK_REMOVE,
                                               DFS_DISK_SYNC};
    const uint32_t data = (uint32_t)between(swarm, DRAW_PACKS, number, 0, swarm->data - 1);
    const bool is_all = chance(swarm, DRAW_PACKS, number + 1, 40);
    struct sim_fault *fault =
        sim_swarm_fault(swarm, SIM_FAULT_CRASH, 0, MS(20) << between(swarm, DRAW_PACKS, number + 2, 0, is_all ? 4 : 8));

    sim_host_refs_add(&fault->hosts, is_all ? SIM_HOST_ALL_DATA : SIM_HOST_DATA, is_all ? 0 : data);
    fault->unsynced = (int)between(swarm, DRAW_PACKS, number + 3, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_CACHED);
    fault->after_ns =
        chance(swarm, DRAW_PACKS, number + 4, 50) ? 0 : 100000 * between(swarm, DRAW_PACKS, number + 5, 1, 40);
    fault->triggered = true;
    fault->on = (struct sim_trigger){.event = SIM_EVENT_DISK_OPERATION,
                                     .operation =
                                         1 + (int)verbs[between(swarm, DRAW_PACKS, number + 6, 0, COUNT_OF(verbs) - 1)],
                                     .nth = between(swarm, DRAW_PACKS, number + 7, 1, 30)};
    sim_host_refs_add(&fault->on.host, SIM_HOST_DATA, data);
}

/* Packs are erased 30 s after a purge. The power fails before the zeros are synced. */
static void add_erasure(struct swarm *swarm, struct sim_work *mix)
{
    struct sim_fault *fault = sim_swarm_fault(swarm, SIM_FAULT_CRASH, 0, MS(200));

    raise_to(&swarm->scenario->duration_ns, S(50));
    raise_to(&mix->weights[SIM_OP_PURGE], 2);
    sim_host_refs_add(&fault->hosts, SIM_HOST_ALL_DATA, 0);
    fault->unsynced = (int)between(swarm, DRAW_PACKS, ERASE_TORN, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_CACHED);
    fault->triggered = true;
    fault->on = (struct sim_trigger){.event = SIM_EVENT_MARK, .nth = between(swarm, DRAW_PACKS, ERASE_CUT, 1, 3)};
    (void)snprintf(fault->on.mark, sizeof fault->on.mark, "pack.erased");
}

bool sim_swarm_power_cuts(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;
    struct sim_work *mix = &scenario->works[0];

    if (swarm->beyond || !chance(swarm, DRAW_PACKS, WANTED, POWER_CUTS_PERCENT))
        return false;
    scenario->cluster.metadata = swarm->metadata;
    scenario->cluster.block_files = false;
    scenario->cluster.settings.trash_keep_ns = S(between(swarm, DRAW_PACKS, TRASH, 1, 4));
    raise_to(&mix->weights[SIM_OP_PUT], 10);
    raise_to(&mix->weights[SIM_OP_REMOVE], 3);
    raise_to(&mix->rate_millionths, 1000000 * between(swarm, DRAW_PACKS, RATE, 5, 20));
    if (chance(swarm, DRAW_PACKS, ERASES, ERASES_PERCENT))
        add_erasure(swarm, mix);
    for (uint32_t i = 0; i < swarm->data; i++)
        sim_swarm_occupy(swarm, i, 0, scenario->duration_ns);
    for (int64_t i = between(swarm, DRAW_PACKS, CUTS, 3, 12); i > 0; i--)
        add_cut(swarm, (uint64_t)i * CUT);
    return true;
}

void sim_swarm_packs(struct swarm *swarm)
{
    struct sim_cluster_words *cluster = &swarm->scenario->cluster;

    if (chance(swarm, DRAW_PACKS, TINY, TINY_LOGS_PERCENT))
        cluster->bounds.data_log_bytes = LOG_BYTES_MIN << between(swarm, DRAW_PACKS, LOG, 0, 3);
}
