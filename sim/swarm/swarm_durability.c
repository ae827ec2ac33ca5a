/* swarm_durability.c - draws files that are not synced, and replicas that no checksum shows to be damaged. */
#include "sim/swarm/swarm_internal.h"

#include <stdio.h>

/* Percentage of seeds that mix both durabilities. */
#define ASYNC_PERCENT 15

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
    sim_swarm_allow_losses(swarm);
    /* The server is back before repair would replace its torn replicas anyway. */
    if (chance(swarm, DRAW_DURABILITY, 2, 50))
        sim_swarm_fault_of(swarm, SIM_FAULT_CRASH, MS(700), MS(50), HOST(DATA, 1))->unsynced = SIM_UNSYNCED_TORN;
}

static struct sim_fault *forge(struct storm *storm, int64_t at_ns)
{
    struct sim_fault *fault = sim_swarm_fault_of(storm->swarm, SIM_FAULT_BIT_ROT, at_ns, 0, HOST(DATA, 0));

    sim_swarm_holds_nothing(storm->swarm); /* those files are not sealed */
    (void)kept_files(storm->swarm, SIM_OP_PUT, 0);
    scenario_of(storm)->admin.resolve = true;
    fault->blocks = 1000;
    fault->undetectable = true;
    return fault;
}

static void maybe_restart_metadata(struct storm *storm, int64_t after_ns)
{
    if (one_in(storm, 3))
        (void)sim_swarm_fault_of(storm->swarm, SIM_FAULT_CRASH, after_ns + MS(roll(storm, 1000, 7000)), S(1),
                                 HOST(META, 0));
}

/* Sealed blocks of one data server change, and keep their checksums. */
void sim_storm_forgery(struct storm *storm)
{
    const int64_t at_ns = MS(100) * roll(storm, 50, 120);

    scenario_of(storm)->cluster.settings.data_transport = DFS_SETTING_DATA_TRANSPORT_SEALED;
    (void)forge(storm, at_ns);
    (void)kept_files(storm->swarm, SIM_OP_GET, at_ns + MS(100));
    maybe_restart_metadata(storm, at_ns);
}

static void hit_server(struct storm *storm, enum sim_fault_kind kind, int64_t for_ns)
{
    const struct sim_host_ref host = sim_storm_host(storm, SIM_HOST_DATA);

    (void)sim_swarm_fault_of(storm->swarm, kind, MS(roll(storm, 4100, 7000)), for_ns, host);
}

/* Forged replicas, sealed or not, meet any combination of an eviction, a drain and a lower replication. */
void sim_storm_disputes(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    const int64_t causes = roll(storm, 1, 7);
    struct sim_fault *fault = forge(storm, S(4));

    /* The forgers may be the majority, but each block keeps an intact replica. */
    if (cluster->replication > 2 && one_in(storm, 2))
        add_host(&fault->hosts, HOST(DATA, 1));
    (void)snprintf(fault->prefix, sizeof fault->prefix, "kept/");
    raise_to(&cluster->data, cluster->replication + 1);
    cluster->settings.ack = DFS_SETTING_ACK_ALL;
    /* Nobody reads unsealed files before the operator has resolved them, because dfs may return the forgery. */
    if (cluster->settings.data_transport == DFS_SETTING_DATA_TRANSPORT_SEALED && one_in(storm, 2))
        (void)kept_files(storm->swarm, SIM_OP_GET, MS(roll(storm, 4100, 18000)));
    if ((causes & 1) != 0)
        hit_server(storm, one_in(storm, 2) ? SIM_FAULT_CRASH : SIM_FAULT_PAUSE, S(8));
    if ((causes & 2) != 0)
        hit_server(storm, SIM_FAULT_DRAIN, one_in(storm, 3) ? S(4) : 0);
    if ((causes & 4) != 0)
        sim_swarm_fault(storm->swarm, SIM_FAULT_REPLICATION, MS(roll(storm, 4100, 9000)), 0)->replicas =
            cluster->replication - 1;
    maybe_restart_metadata(storm, S(5));
}
