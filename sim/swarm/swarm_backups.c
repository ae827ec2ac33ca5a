/* The backups are taken while mounts write more than their caches hold, so some contain unfinished writes. */
#include "sim/swarm/swarm_internal.h"

#define NEWEST_FIRST_PERCENT 20
#define REGULAR_PERCENT 35
#define BACKUPS 3
#define WRITES_END_NS S(5)

static void add_writers(struct swarm *swarm)
{
    struct sim_cluster_words *cluster = &swarm->scenario->cluster;
    struct sim_work *mix = sim_scenario_work(swarm->scenario);

    cluster->clients = cluster->mounts = between(swarm, DRAW_BACKUPS, 1, 1, 3);
    cluster->libdfs = 0;
    cluster->settings.block_min_bytes = 2000;
    cluster->settings.block_max_bytes = 8000;
    cluster->mount.stage_bytes = 1000 * between(swarm, DRAW_BACKUPS, 2, 40, 55);
    mix->is_mix = mix->to_seen = true;
    mix->from_ns = 0;
    mix->to_ns = chance(swarm, DRAW_BACKUPS, 3, 50) ? WRITES_END_NS : swarm->scenario->duration_ns;
    mix->clients.count = 0;
    sim_host_refs_add(&mix->clients, SIM_HOST_ALL_CLIENTS, 0);
    mix->rate_millionths = 1000000 * between(swarm, DRAW_BACKUPS, 4, 4, 10);
    mix->paths = between(swarm, DRAW_BACKUPS, 5, 4, 8);
    for (unsigned kind = 0; kind < SIM_OP_COUNT; kind++)
        mix->weights[kind] = kind == SIM_OP_CALLS;
}

static void add_restores(struct swarm *swarm)
{
    const bool is_newest_first = chance(swarm, DRAW_BACKUPS, 6, NEWEST_FIRST_PERCENT);
    const int64_t first_ns = MS(between(swarm, DRAW_BACKUPS, 7, 1000, 3000));
    const int64_t apart_ns = MS(between(swarm, DRAW_BACKUPS, 8, 50, 1000));
    int64_t at_ns = WRITES_END_NS + S(1);

    for (uint32_t i = 0; i < BACKUPS; i++) {
        struct sim_fault *restore = sim_swarm_fault(swarm, SIM_FAULT_START_ON, at_ns, 0);

        sim_host_refs_add(&restore->hosts, SIM_HOST_META, 0);
        restore->disk = SIM_START_OLDER;
        restore->restored = restore->taken_seen = true;
        restore->taken_ns = first_ns + apart_ns * (is_newest_first ? BACKUPS - 1 - i : i);
        at_ns += MS(between(swarm, DRAW_BACKUPS, 10 + i, 500, 9000));
    }
}

void sim_swarm_backups(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;

    scenario->duration_ns = S(25);
    sim_swarm_prefer_one_metadata(swarm);
    add_writers(swarm);
    add_restores(swarm);
    sim_swarm_snapshots(swarm);
    sim_swarm_allow_losses(swarm);
    swarm->is_scripted = true;
}

void sim_swarm_regular_backups(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;

    if (!chance(swarm, DRAW_BACKUPS, 20, REGULAR_PERCENT))
        return;
    scenario->admin.backups_ns = MS(between(swarm, DRAW_BACKUPS, 21, 1000, 3000));
    scenario->cluster.settings.trash_keep_ns = MS(100 * between(swarm, DRAW_BACKUPS, 22, 0, 8));
}
