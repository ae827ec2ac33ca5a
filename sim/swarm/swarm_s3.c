#include "sim/swarm/swarm_s3.h"

#include "core/wire/message.h"

#include <stdio.h>
#include <string.h>

#define GATEWAYS_PERCENT 8
#define MOUNTS_PERCENT 70
#define MIX_PERCENT 70
#define FAULT_PERCENT 45
#define CLOCK_PERCENT 20
#define FAULTS_PER_GATEWAY 2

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

static void add_fault(struct swarm *swarm, uint32_t gateway, uint64_t number)
{
    static const enum sim_fault_kind kinds[] = {SIM_FAULT_CRASH, SIM_FAULT_CRASH, SIM_FAULT_PAUSE, SIM_FAULT_PARTITION};
    const enum sim_fault_kind kind = kinds[between(swarm, DRAW_S3, number + 1, 0, 3)];
    struct sim_fault *fault = sim_swarm_fault(swarm, kind, MS(between(swarm, DRAW_S3, number + 2, 1000, 15000)),
                                              MS(between(swarm, DRAW_S3, number + 3, 100, 4000)));

    sim_host_refs_add(kind == SIM_FAULT_PARTITION ? &fault->groups[0] : &fault->hosts, SIM_HOST_GATEWAY, gateway);
    if (kind == SIM_FAULT_PARTITION) {
        fault->groups_count = 2;
        sim_host_refs_add(&fault->groups[1], SIM_HOST_REST, 0);
    } else if (chance(swarm, DRAW_S3, number + 4, 50)) { /* few requests are under way at a random time */
        fault->triggered = true;
        fault->on.event = SIM_EVENT_MESSAGE;
        fault->on.message = DFS_MSG_PUT_COMMIT;
        fault->on.nth = between(swarm, DRAW_S3, number + 5, 1, 20);
        sim_host_refs_add(&fault->on.from, SIM_HOST_GATEWAY, gateway);
    }
}

/* It must not make anything expire early. */
static void add_fast_clock(struct swarm *swarm)
{
    struct sim_fault *fault = sim_swarm_fault(swarm, SIM_FAULT_CLOCK, MS(between(swarm, DRAW_S3, 7, 1000, 8000)), S(8));

    sim_host_refs_add(&fault->hosts, SIM_HOST_GATEWAY, 0);
    fault->offset_ns = S(between(swarm, DRAW_S3, 8, 5, 1200));
    fault->offset_seen = true;
}

static void move_quota(struct swarm *swarm, struct sim_quota *quota)
{
    if (quota->directory[0] != '\0')
        (void)snprintf(quota->directory, sizeof quota->directory, "s3");
    else if (chance(swarm, DRAW_S3, 5, 70))
        (void)snprintf(quota->account, sizeof quota->account, "s3-owner");
}

/* Some faults are survivable only if they hit every writer. */
static void include_gateways(struct sim_host_refs *refs)
{
    if (refs->count == 1 && refs->refs[0].kind == SIM_HOST_ALL_CLIENTS)
        sim_host_refs_add(refs, SIM_HOST_ALL_GATEWAYS, 0);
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

void sim_swarm_s3(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;

    if (!chance(swarm, DRAW_S3, 0, GATEWAYS_PERCENT))
        return;
    sim_swarm_gateways(swarm);
    for (size_t i = 0; i < scenario->faults_count; i++) {
        include_gateways(&scenario->faults[i].from);
        if (scenario->faults[i].kind == SIM_FAULT_QUOTA)
            move_quota(swarm, &scenario->faults[i].quota);
    }
    for (uint32_t i = 0; i < scenario->s3.gateways * FAULTS_PER_GATEWAY; i++) {
        if (chance(swarm, DRAW_S3, 100 + 10 * i, FAULT_PERCENT))
            add_fault(swarm, i / FAULTS_PER_GATEWAY, 100 + 10 * i);
    }
    if (chance(swarm, DRAW_S3, 6, CLOCK_PERCENT))
        add_fast_clock(swarm);
}
