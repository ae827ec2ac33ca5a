#include "sim/swarm/swarm_internal.h"

#include <string.h>

#define SNAPSHOTS_PERCENT 25
#define TREES_PERCENT 15
#define SPARSE_PERCENT 35
#define LINKS_PERCENT 70 /* of the seeds with directories or mounts */

/* With `all_calls`, one write can have 64 KiB, and must fit into the cache. */
#define STAGE_BYTES_MIN 70000

/* Sparse files share their paths with those of the first mix. */
static void add_sparse_mix(struct swarm *swarm)
{
    struct sim_work *mix = sim_scenario_work(swarm->scenario);

    *mix = swarm->scenario->works[0];
    mix->sparse = true;
    mix->stream = chance(swarm, DRAW_FEATURES, 20, 30);
    mix->rate_millionths = 1000000 * between(swarm, DRAW_FEATURES, 21, 1, 3);
    memset(mix->weights, 0, sizeof mix->weights);
    mix->weights[SIM_OP_PUT] = 2;
    mix->weights[SIM_OP_GET] = mix->weights[SIM_OP_RANGE_GET] = 1;
}

void sim_swarm_snapshots(struct swarm *swarm)
{
    if (chance(swarm, DRAW_FEATURES, 70, SNAPSHOTS_PERCENT))
        swarm->scenario->admin.snapshots_ns = MS(10) * between(swarm, DRAW_FEATURES, 71, 3, 20);
}

void sim_swarm_trees(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;

    if (scenario->trees.runs == 0 && chance(swarm, DRAW_FEATURES, 72, TREES_PERCENT))
        scenario->trees.runs = between(swarm, DRAW_FEATURES, 73, 5, 12);
}

void sim_swarm_features(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;
    struct sim_cluster_words *cluster = &scenario->cluster;
    struct sim_work *mix = &scenario->works[0];

    if (mix->folders > 0 && chance(swarm, DRAW_FEATURES, 10, LINKS_PERCENT)) {
        mix->weights[SIM_OP_HARD_LINK] = between(swarm, DRAW_FEATURES, 11, 2, 10);
        mix->weights[SIM_OP_EXCHANGE] = between(swarm, DRAW_FEATURES, 12, 0, 3);
        mix->weights[SIM_OP_XATTR] = between(swarm, DRAW_FEATURES, 13, 0, 5);
        mix->weights[SIM_OP_REMOVE] += 2;
    }
    cluster->mount.all_calls = cluster->mounts > 0 && cluster->mount.stage_bytes >= STAGE_BYTES_MIN &&
                               chance(swarm, DRAW_FEATURES, 14, LINKS_PERCENT);
    if (cluster->mounts > 0 && chance(swarm, DRAW_FEATURES, 60, 70)) /* even small directories then lose single names */
        cluster->bounds.meta_names_per_recall = 1;
    if (cluster->mounts > 0 && chance(swarm, DRAW_FEATURES, 61, 20))
        cluster->bounds.meta_exclusions = between(swarm, DRAW_FEATURES, 62, 1, 3);
    sim_swarm_snapshots(swarm);

    /* Small files then have deep trees, and are compacted. */
    if (chance(swarm, DRAW_FEATURES, 3, 70))
        cluster->bounds.meta_page_items = between(swarm, DRAW_FEATURES, 4, 8, 10);
    if (chance(swarm, DRAW_FEATURES, 5, 70))
        cluster->bounds.meta_fragments = between(swarm, DRAW_FEATURES, 6, 2, 8);
    if (mix->weights[SIM_OP_PUT] > 0 && chance(swarm, DRAW_FEATURES, 7, SPARSE_PERCENT))
        add_sparse_mix(swarm);
}
