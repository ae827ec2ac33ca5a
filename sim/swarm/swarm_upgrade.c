#include "sim/swarm/swarm_internal.h"

#include "core/base/mem.h"
#include "core/wire/previous.h"

#define ROLLING_PERCENT 25    /* of the seeds that can have it, which are about half */
#define EARLIER_PERCENT 4     /* of the others */
#define UNFINISHED_PERCENT 20 /* of the rolling upgrades with several metadata servers */

static bool hits(struct storm *upgrade, int64_t percent)
{
    return roll(upgrade, 1, 100) <= percent;
}

static void draw_journal(struct storm *upgrade, bool may_lack_all)
{
    struct sim_cluster_words *cluster = &scenario_of(upgrade)->cluster;

    if (hits(upgrade, 30) && may_lack_all) {
        cluster->features = false;
    } else {
        cluster->acls = hits(upgrade, 25);
        cluster->packs = hits(upgrade, 30);
        cluster->erasure = hits(upgrade, 30);
        cluster->stream = hits(upgrade, 30);
    }
    if (cluster->stream_pair && (!cluster->features || !cluster->stream))
        scenario_of(upgrade)->admin.features_ns = MS(roll(upgrade, 1, scenario_of(upgrade)->duration_ns / MS(1)));
}

/* `upgraded_ns` 0: never. */
static void add_previous(struct sim_scenario *scenario, uint32_t host, int64_t upgraded_ns)
{
    struct sim_cluster_words *cluster = &scenario->cluster;

    cluster->owns = dfs_realloc_array(cluster->owns, cluster->owns_count + 1, sizeof *cluster->owns);
    struct sim_own *own = &cluster->owns[cluster->owns_count++];

    *own = (struct sim_own){.protocol = DFS_PROTOCOL_PREVIOUS, .upgraded_ns = upgraded_ns};
    sim_host_refs_add_number(&own->hosts, sim_scenario_hosts(scenario), host);
}

static struct sim_fault *add_crash(struct storm *upgrade, int64_t at_ns, int64_t most_ms)
{
    struct sim_fault *fault = sim_swarm_fault(upgrade->swarm, SIM_FAULT_CRASH, at_ns, MS(roll(upgrade, 20, most_ms)));

    fault->unsynced = (int)roll(upgrade, SIM_UNSYNCED_LOSE, SIM_UNSYNCED_CACHED);
    return fault;
}

/* Before or just after the step is committed. The next leader may be of the previous release. */
static void interrupt(struct storm *upgrade, const char *mark)
{
    struct sim_fault *fault = add_crash(upgrade, 0, 4000);

    sim_host_refs_add(&fault->hosts, SIM_HOST_LEADER, 0);
    sim_storm_await_mark(upgrade, fault, mark, S(1));
}

/* The leader is not always the last, as the manual asks, because a failover can precede its turn. */
static void upgrade_metadata(struct storm *upgrade)
{
    struct sim_scenario *scenario = scenario_of(upgrade);
    const uint32_t count = (uint32_t)scenario->cluster.metadata;
    const uint32_t first = (uint32_t)roll(upgrade, 0, count - 1);
    const uint32_t upgraded = count - (count > 1 && hits(upgrade, UNFINISHED_PERCENT));
    const bool restarts = !upgrade->swarm->is_scripted;
    int64_t at_ns = 0;

    for (uint32_t i = 0; i < count; i++) {
        const uint32_t server = (first + i) % count;

        at_ns += MS(roll(upgrade, 1000, scenario->duration_ns / MS(count + 1)));
        add_previous(scenario, sim_host_meta(sim_scenario_hosts(scenario), server), i < upgraded ? at_ns : 0);
        if (restarts && i < upgraded)
            sim_host_refs_add(&add_crash(upgrade, at_ns + MS(1), 500)->hosts, SIM_HOST_META, server);
    }
    if (restarts && hits(upgrade, 60))
        interrupt(upgrade, "upgrade.migrated");
    if (restarts && hits(upgrade, 30))
        interrupt(upgrade, "upgrade.completed");
}

/* These restart only through the seed's other faults. */
static void upgrade_others(struct storm *upgrade)
{
    struct sim_scenario *scenario = scenario_of(upgrade);

    for (uint32_t host = 2; host < 2 + scenario->cluster.data + scenario->cluster.clients; host++) {
        if (hits(upgrade, 60))
            add_previous(scenario, host, MS(roll(upgrade, 1000, scenario->duration_ns / MS(1))));
    }
}

void sim_swarm_upgrade(struct swarm *swarm)
{
    const struct sim_scenario *scenario = swarm->scenario;
    struct storm upgrade = {swarm, DRAW_RELEASES, 0};
    /* Expectations rely on the settings, which are those of the previous release until the migration. */
    const bool may_roll = scenario->duration_ns >= S(8) && scenario->expects_count == 0;

    if (hits(&upgrade, ROLLING_PERCENT) && may_roll) {
        /* A mount gets no session from a leader without extents. */
        draw_journal(&upgrade, sim_scenario_mounts(scenario) == 0 && scenario->s3.gateways == 0);
        upgrade_metadata(&upgrade);
        upgrade_others(&upgrade);
    } else if (hits(&upgrade, EARLIER_PERCENT)) {
        draw_journal(&upgrade, true);
    }
}
