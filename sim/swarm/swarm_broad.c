/* swarm_broad.c - seeds that combine any cluster with any features, commands and faults. No draw excludes another. */
#include "sim/swarm/swarm_internal.h"

#include <stdio.h>
#include <string.h>

#define SERVERS_MAX 9

/* Percentages of the seeds. */
#define STEPS_PERCENT 15
#define APPEND_PERCENT 40
#define FOLDERS_PERCENT 30
#define PROGRAMS_PERCENT 15
#define CALLS_PERCENT 50 /* of those */

/* The cluster ------------------------------------------------------------------------------------------------------ */

/* The first is the cluster that most people run. */
static void shape_hosts(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    const bool is_usual = one_in(storm, 2);
    const int64_t hosts = is_usual ? 3 : roll(storm, 3, SERVERS_MAX);

    cluster->servers_per_host = roll(storm, 1, SERVERS_MAX / hosts);
    cluster->data = hosts * cluster->servers_per_host;
    cluster->replication = cluster->settings.replication = 3;
    cluster->colocated = cluster->metadata > 1 && cluster->servers_per_host == 1;
    cluster->auth = cluster->metadata > 1 ? 2 : 1;
    cluster->zones = one_in(storm, 3) ? roll(storm, 3, hosts) : 1;
    cluster->sites = 1;
}

/* Says whom the drawn entries of `hosts` are about. */
static void unlike_hosts(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;

    for (struct sim_own *own = cluster->owns; own < cluster->owns + cluster->owns_count; own++) {
        static const enum sim_host_kind others[] = {SIM_HOST_AUTH, SIM_HOST_META, SIM_HOST_CLIENT};
        const bool is_data = !one_in(storm, 4);
        const struct sim_host_ref host = sim_storm_host(storm, is_data ? SIM_HOST_DATA : ONE_OF(storm, others));

        if (!is_data) /* they have a port and a place */
            *own = (struct sim_own){.bandwidth_bytes_per_s = own->bandwidth_bytes_per_s};
        add_host(&own->hosts, host);
        own->zone_seen = one_in(storm, 2);
        own->zone = HOST(ZONE, roll(storm, 0, cluster->zones - 1));
        if (host.index <= cluster->replication) /* the others must be enough until it joins */
            own->joins_ns = own->joins_seen = false;
    }
}

/* The writes of a run fit into the 5% that repair leaves. Unequal hosts or zones could not be filled evenly. */
static void fill_disks(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;

    if (cluster->owns_count > 0 || cluster->data % (cluster->servers_per_host * cluster->zones) != 0)
        return;
    sim_swarm_holds_nothing(storm->swarm);
    cluster->capacity_bytes = 1000000 * roll(storm, 6, 7);
    /* Second replicas may take all space, and would then stop the writes. */
    cluster->holds.full_ppb = DFS_SHARE_ONE / 100 * (cluster->replication > 2 ? roll(storm, 40, 90) : 40);
    cluster->holds.file_bytes = cluster->holds.block_bytes = 100000;
    cluster->settings.reserve_ppb = DFS_SHARE_ONE / 20;
    cluster->settings.ring_weight_unit = 512;
    cluster->settings.trash_when_full = 1;
    scenario_of(storm)->works[0].size.high = 4000;
    sim_swarm_describe(storm->swarm, "Its disks are", "filled");
}

/* The workload ----------------------------------------------------------------------------------------------------- */

/* Uploads of one or all clients that may come again and again. */
static void steps(struct swarm *swarm)
{
    struct sim_work *step = sim_scenario_work(swarm->scenario);

    sim_swarm_rows(swarm, swarm_entries("workload"), 0, step);
    step->kind = SIM_OP_PUT;
    step->at_ns = MS(10) * between(swarm, DRAW_STEP, 1, 0, 900);
    (void)snprintf(step->path, sizeof step->path, "steps/{client}/{n}");
    sim_host_refs_add(&step->clients, chance(swarm, DRAW_STEP, 2, 50) ? SIM_HOST_ALL_CLIENTS : SIM_HOST_CLIENT, 0);
    if (step->repeat.every_ns == 0)
        step->repeat = (struct sim_repeat){0};
}

/* Folders are moved while files are stored in them. There are few of both, so that clients meet. */
static void folders(const struct swarm *swarm, struct sim_work *mix)
{
    static const enum sim_operation_kind kinds[] = {SIM_OP_MKDIR, SIM_OP_RMDIR,      SIM_OP_RENAME,
                                                    SIM_OP_LINK,  SIM_OP_ATTRIBUTES, SIM_OP_READ_FOLDER};

    mix->folders = between(swarm, DRAW_FOLDERS, 0, 1, 4);
    mix->paths = between(swarm, DRAW_FOLDERS, 1, 1, 6);
    mix->in_folder = chance(swarm, DRAW_FOLDERS, 2, 50);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        mix->weights[kinds[i]] = between(swarm, DRAW_FOLDERS, 4 + i, 0, 2);
    mix->weights[SIM_OP_RENAME]++;
    mix->weights[SIM_OP_MKDIR]++;
    mix->weights[SIM_OP_PUT] = 10;
}

/* Programs share a few files through mounts. */
static void programs(const struct swarm *swarm, struct sim_work *mix)
{
    struct sim_cluster_words *cluster = &swarm->scenario->cluster;

    cluster->mounts = between(swarm, DRAW_PROGRAMS, 0, 1, cluster->clients);
    mix->paths = between(swarm, DRAW_PROGRAMS, 1, 1, 3);
    for (unsigned kind = SIM_OP_PROGRAMS; kind < SIM_OP_CALLS; kind++)
        mix->weights[kind] = between(swarm, DRAW_PROGRAMS, 2 + kind, 0, 3);
    mix->weights[SIM_OP_READ] += 3;
    if (chance(swarm, DRAW_PROGRAMS, 101, CALLS_PERCENT))
        mix->weights[SIM_OP_CALLS] = between(swarm, DRAW_PROGRAMS, 102, 4, 12);
}

static void workload(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;
    struct sim_work *mix = sim_scenario_work(scenario);

    mix->is_mix = true;
    mix->from_ns = 0;
    mix->to_ns = scenario->duration_ns;
    mix->clients.count = 0;
    sim_host_refs_add(&mix->clients, SIM_HOST_ALL_CLIENTS, 0);
    mix->rate_millionths = 1000000 * between(swarm, DRAW_WORK, 0, 2, 6);
    mix->paths = between(swarm, DRAW_WORK, 1, 3, 40);
    mix->size = (struct dfs_spread){
        .low = 0, .high = 1000 * between(swarm, DRAW_WORK, 2, 4, chance(swarm, DRAW_WORK, 10, 30) ? 120 : 20)};
    mix->size_seen = true;
    memset(mix->weights, 0, sizeof mix->weights);
    mix->weights[SIM_OP_PUT] = 5;
    mix->weights[SIM_OP_GET] = 4;
    mix->weights[SIM_OP_STAT] = between(swarm, DRAW_WORK, 8, 0, 2);
    mix->weights[SIM_OP_LOGIN] = chance(swarm, DRAW_WORK, 9, 10);
    mix->weights[SIM_OP_RANGE_GET] = between(swarm, DRAW_WORK, 3, 0, 1);
    mix->weights[SIM_OP_LIST] = between(swarm, DRAW_WORK, 4, 0, 1);
    mix->weights[SIM_OP_MOVE] = between(swarm, DRAW_WORK, 5, 0, 1);
    mix->weights[SIM_OP_REMOVE] = between(swarm, DRAW_WORK, 6, 0, 1);
    mix->weights[SIM_OP_ABORT_PUT] = chance(swarm, DRAW_WORK, 7, 30);
    mix->weights[SIM_OP_APPEND] = chance(swarm, DRAW_FOLDERS, 20, APPEND_PERCENT);
    if (chance(swarm, DRAW_FOLDERS, 21, FOLDERS_PERCENT))
        folders(swarm, mix);
    if (chance(swarm, DRAW_PROGRAMS, 100, PROGRAMS_PERCENT))
        programs(swarm, mix);
    if (mix->in_folder)
        (void)sim_swarm_step(swarm, SIM_OP_MKDIR, 0, "mix/f0");
    (void)sim_swarm_step(swarm, SIM_OP_PUT, 0, "first"); /* the mix may store nothing */
    if (chance(swarm, DRAW_STEP, 0, STEPS_PERCENT))
        steps(swarm);
}

/* Long enough for tokens, keys, sessions and orphans to expire, and for the status to notice a lasting fault. */
static void stretch(struct storm *storm)
{
    struct sim_scenario *scenario = scenario_of(storm);
    struct dfs_settings *settings = &scenario->cluster.settings;
    const int64_t factor = roll(storm, 4, 10);

    scenario->duration_ns *= factor;
    scenario->works[0].to_ns = scenario->duration_ns;
    scenario->works[0].rate_millionths /= factor;
    scenario->admin.accounts_ns *= factor;
    scenario->admin.status_ns *= factor;
    settings->heartbeat_interval_ns = MS(1500);
    settings->token_lifetime_ns = S(roll(storm, 40, 200));
    settings->lost_keep_ns = S(roll(storm, 10, 60));
}

/* The faults ------------------------------------------------------------------------------------------------------- */

static void repeat_last(struct storm *storm)
{
    struct sim_fault *fault = &scenario_of(storm)->faults[scenario_of(storm)->faults_count - 1];
    const bool takes_turns = fault->kind == SIM_FAULT_LEAVE || fault->kind == SIM_FAULT_CRASH;

    if (takes_turns && fault->hosts.count == 1 && fault->hosts.refs[0].kind == SIM_HOST_ALL_DATA) {
        fault->in_turn_seen = true;
        fault->in_turn_ns = MS(roll(storm, 0, 2000));
    } else if (one_in(storm, 6)) {
        fault->repeat.every_ns = fault->for_ns + moment(storm) / 4;
        fault->repeat.until_seen = one_in(storm, 2);
        if (fault->repeat.until_seen)
            fault->repeat.until_ns = (fault->at_ns + scenario_of(storm)->duration_ns) / 2;
    }
}

/* More data servers die than there are replicas. Only files that no other server has may be lost. */
static void lose_too_many(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    const int64_t at_ns = moment(storm);

    for (int64_t i = roll(storm, cluster->replication, cluster->replication + 1); i > 0; i--) {
        if (i < cluster->data)
            (void)sim_swarm_fault_of(storm->swarm, SIM_FAULT_CRASH, at_ns + MS(roll(storm, 0, 500)), 0,
                                     HOST(DATA, i - 1));
    }
    cluster->mount.hard = false; /* it would wait forever for a lost block */
    scenario_of(storm)->admin.outages = 0;
    sim_swarm_allow_losses(storm->swarm);
}

/* The exact models of the status and of placement must also meet clusters that have lost a server. */
static void leave_dead(struct storm *storm)
{
    struct sim_scenario *scenario = scenario_of(storm);
    const struct sim_cluster_words *cluster = &scenario->cluster;
    const bool has_further_hosts = cluster->servers_per_host > 1 && cluster->data >= 3 * cluster->servers_per_host;
    struct sim_fault *fault = sim_swarm_fault_of(storm->swarm, SIM_FAULT_CRASH, moment(storm), 0, HOST(DATA, 0));
    const bool takes_host = has_further_hosts && !one_in(storm, 3);

    for (uint32_t i = 1; i < cluster->data && takes_host; i++) {
        uint32_t first;

        (void)sim_scenario_slot(scenario, 2 + i, &first);
        if (first == 2)
            add_host(&fault->hosts, HOST(DATA, i));
    }
    sim_swarm_describe(storm->swarm, "It leaves a server or host", "unreplaced");
    if (scenario->expects_count > 0) /* files may be lost, and a hard mount would wait for the dead server */
        scenario->cluster.mount.hard = false;
    scenario->admin.heal = false;
    scenario->admin.outages = 0;
    raise_to(&scenario->admin.status_ns, S(1));
}

static void add_faults(struct storm *storm)
{
    struct sim_scenario *scenario = scenario_of(storm);
    const bool has_spare = scenario->cluster.data > scenario->cluster.replication + 1;

    for (int64_t left = roll(storm, 0, 5); left > 0; left--) {
        (void)sim_storm_strike(storm,
                               one_in(storm, 12) ? sim_storm_host(storm, SIM_HOST_AUTH) : sim_storm_any_host(storm));
        repeat_last(storm);
    }
    for (int64_t left = roll(storm, -4, 8); left > 0; left--)
        sim_storm_aim(storm, sim_storm_any_host(storm));
    if (scenario->cluster.mounts > 0 && one_in(storm, 2))
        sim_storm_machines(storm, SWARM_MOUNT_MACHINES);
    if (one_in(storm, 4) && has_spare)
        sim_storm_background(storm);
    if (!one_in(storm, 3))
        sim_storm_outage(storm);
    /* Second replicas would fill the other disks, and a bucket could lose its rules. */
    if (one_in(storm, 14) && scenario->cluster.holds.full_ppb == 0 && scenario->s3.gateways == 0)
        lose_too_many(storm);
    else if (storm->swarm->has_victim && has_spare && one_in(storm, scenario->cluster.holds.full_ppb > 0 ? 2 : 4))
        leave_dead(storm);
    else if (storm->swarm->has_victim)
        sim_storm_destroy(storm);
}

static void shape_journal(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;

    if (one_in(storm, 3))
        cluster->settings.checkpoint_every_bytes = 4096 * magnitude(storm, 2);
    if (cluster->metadata == 1)
        return;
    if (one_in(storm, 3)) {
        cluster->settings.lead_timeout_ns = MS(100) * roll(storm, 5, 40);
        cluster->settings.checkpoint_copies = roll(storm, 1, cluster->metadata);
    }
    if (one_in(storm, 8))
        cluster->settings.journal_room_bytes = 64000 * magnitude(storm, 3);
    if (one_in(storm, 3)) { /* small enough to bring checkpoints forward, but no run fills it */
        cluster->journal.quota_bytes = 1000000 * roll(storm, 8, 16);
        cluster->journal.compaction = (int)roll(storm, 0, SIM_LOG_COMPACTION_AUTOMATIC);
    }
}

void sim_swarm_broad(struct swarm *swarm)
{
    struct storm *storm = &(struct storm){swarm, DRAW_BROAD, 0};
    struct sim_scenario *scenario = swarm->scenario;
    struct sim_operator_words *admin = &scenario->admin;

    if (!one_in(storm, 5)) /* the operator's final writes are expensive, and aimed seeds have them too */
        admin->commands = admin->quotas = admin->lifecycle = 0;
    if (admin->lifecycle == 0)
        admin->lifecycle_acls = 0;
    if (!one_in(storm, 3))
        shape_hosts(storm);
    workload(swarm);
    if (one_in(storm, 16))
        stretch(storm);
    if (one_in(storm, 3))
        scenario->cluster.settings.rebalance_bandwidth_bytes_per_s = 500000 * magnitude(storm, 7);
    if (one_in(storm, 3))
        sim_swarm_incident(swarm);
    shape_journal(storm);
    unlike_hosts(storm);
    if (swarm->is_scripted)
        return;
    if (one_in(storm, 6) && admin->commands + admin->quotas + admin->lifecycle == 0) /* their models keep the trash */
        fill_disks(storm);
    sim_swarm_erasure(swarm);
    sim_swarm_async(swarm);
    sim_swarm_features(swarm);
    if (one_in(storm, 8))
        sim_swarm_gateways(swarm);
    sim_swarm_trees(swarm);
    sim_swarm_pages(swarm);
    sim_swarm_commands(swarm);
    add_faults(storm);
    sim_swarm_auth(swarm);
    /* The faults may fail every other upload, and a run without a file would be vacuous. */
    (void)sim_swarm_step(swarm, SIM_OP_PUT, scenario->duration_ns - MS(1), "last");
}
