#include "sim/swarm/swarm_internal.h"

#include <stdio.h>
#include <string.h>

#define MOUNTS_PERCENT 70
#define MIX_PERCENT 70

/* Ordinary clients use the keys of the bucket `shared` as paths. */
static void add_mix(struct swarm *swarm)
{
    static const enum sim_operation_kind kinds[] = {SIM_OP_GET,   SIM_OP_APPEND,    SIM_OP_REMOVE,
                                                    SIM_OP_MKDIR, SIM_OP_RMDIR,     SIM_OP_RENAME,
                                                    SIM_OP_LINK,  SIM_OP_HARD_LINK, SIM_OP_ATTRIBUTES};
    struct sim_work *mix = sim_scenario_work(swarm->scenario);

    mix->is_mix = mix->size_seen = true;
    (void)snprintf(mix->directory, sizeof mix->directory, "s3/shared");
    sim_host_refs_add(&mix->clients, SIM_HOST_ALL_CLIENTS, 0);
    mix->rate_millionths = 1000000 * between(swarm, DRAW_S3, 10, 1, 3);
    mix->size = (struct dfs_spread){.low = 0, .high = 20000};
    mix->folders = mix->paths = 2;
    memset(mix->weights, 0, sizeof mix->weights);
    mix->weights[SIM_OP_PUT] = 4;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        mix->weights[kinds[i]] = between(swarm, DRAW_S3, 11 + i, 0, 2);
}

void sim_swarm_gateways(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;

    scenario->s3.gateways = chance(swarm, DRAW_S3, 1, 85) ? 2 : 1;
    if (scenario->cluster.mounts == 0 && chance(swarm, DRAW_S3, 2, MOUNTS_PERCENT))
        scenario->cluster.mounts = between(swarm, DRAW_S3, 3, 1, scenario->cluster.clients);
    if (chance(swarm, DRAW_S3, 4, MIX_PERCENT))
        add_mix(swarm);
}
