/* swarm_packs.c - power cuts while data servers wrap their logs, rewrite packs and erase deleted blocks. */
#include "sim/swarm/swarm_internal.h"

/* With small blocks, most of these operations belong to a wrap or a rewrite. */
static void add_cut(struct storm *storm)
{
    static const enum dfs_disk_verb verbs[] = {DFS_DISK_CREATE, DFS_DISK_PUBLISH, DFS_DISK_SYNC_DIR, DFS_DISK_REMOVE,
                                               DFS_DISK_SYNC};
    const struct sim_host_ref host = sim_storm_host(storm, SIM_HOST_DATA);
    const bool is_all = one_in(storm, 3);
    struct sim_fault *fault = sim_swarm_fault_of(
        storm->swarm, SIM_FAULT_CRASH, 0, MS(20) << roll(storm, 0, is_all ? 4 : 8), is_all ? HOST(ALL_DATA, 0) : host);

    fault->unsynced = (int)roll(storm, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_CACHED);
    fault->after_ns = one_in(storm, 2) ? 0 : 100000 * roll(storm, 1, 40);
    fault->triggered = true;
    fault->on = (struct sim_trigger){.event = SIM_EVENT_DISK_OPERATION, .operation = 1 + (int)ONE_OF(storm, verbs)};
    fault->on.nth = roll(storm, 1, 30);
    add_host(&fault->on.host, host);
}

void sim_storm_power_cuts(struct storm *storm)
{
    struct sim_scenario *scenario = scenario_of(storm);
    struct sim_work *mix = &scenario->works[0];

    scenario->cluster.block_files = false;
    scenario->cluster.settings.trash_keep_ns = S(roll(storm, 1, 4));
    mix->size.high = roll(storm, 4000, 20000); /* or tiny logs would make thousands of packs */
    raise_to(&mix->weights[SIM_OP_PUT], 10);
    raise_to(&mix->weights[SIM_OP_REMOVE], 3);
    raise_to(&mix->rate_millionths, 1000000 * roll(storm, 100, 300) / (scenario->duration_ns / S(1)));
    for (int64_t left = roll(storm, 3, 12); left > 0; left--)
        add_cut(storm);
    if (!one_in(storm, 3))
        return;
    /* Packs are erased 30 s after a purge. The power fails before the zeros are synced. */
    struct sim_fault *fault = sim_swarm_fault_of(storm->swarm, SIM_FAULT_CRASH, 0, MS(200), HOST(ALL_DATA, 0));

    raise_to(&scenario->duration_ns, S(50));
    raise_to(&mix->weights[SIM_OP_PURGE], 2);
    fault->unsynced = (int)roll(storm, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_CACHED);
    sim_storm_await_mark(storm, fault, "pack.erased", 0);
    fault->on.nth = roll(storm, 1, 3);
}
