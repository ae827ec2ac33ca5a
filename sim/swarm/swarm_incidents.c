/*
 * swarm_incidents.c - coincidences that independent draws would hardly ever produce, and recoveries that need several
 * steps. An incident stays only while a mutant or a kind of fault needs it.
 */
#include "sim/swarm/swarm_internal.h"

#include "core/wire/message.h"

#include <stdio.h>
#include <string.h>

static struct sim_fault *add(struct storm *storm, enum sim_fault_kind kind, int64_t at_ns, int64_t for_ns,
                             struct sim_host_ref host)
{
    return sim_swarm_fault_of(storm->swarm, kind, at_ns, for_ns, host);
}

static void restart(struct storm *storm, int64_t at_ns, struct sim_host_ref host)
{
    (void)add(storm, SIM_FAULT_CRASH, at_ns, MS(roll(storm, 50, 1500)), host);
}

/* Adds many operations of one kind during this time, beside the usual ones. */
static void rush(struct storm *storm, enum sim_operation_kind kind, int64_t from_ns, int64_t for_ns)
{
    struct sim_work *mix = sim_scenario_work(scenario_of(storm));

    *mix = scenario_of(storm)->works[0];
    mix->from_ns = from_ns;
    mix->to_ns = from_ns + for_ns;
    mix->to_seen = true;
    mix->in_folder = false;
    mix->rate_millionths = 1000000 * roll(storm, 10, 30);
    memset(mix->weights, 0, sizeof mix->weights);
    mix->weights[kind] = 1;
}

static struct sim_fault *delay(struct storm *storm, uint32_t message, struct sim_host_ref from, int64_t for_ns)
{
    struct sim_fault *fault = sim_swarm_fault(storm->swarm, SIM_FAULT_DELAY, 0, for_ns);

    add_host(&fault->from, from);
    add_host(&fault->to, HOST(ALL_META, 0));
    fault->message = message;
    return fault;
}

static void await_trim(struct sim_fault *fault, int64_t nth)
{
    fault->triggered = true;
    fault->on = (struct sim_trigger){.event = SIM_EVENT_TRIMMED, .nth = nth};
}

/* Metadata --------------------------------------------------------------------------------------------------------- */

/* The metadata server starts on the empty directory below its mount point, several times. */
static void meta_on_nothing(struct storm *storm)
{
    const int64_t at_ns = moment(storm) / 2;
    struct sim_fault *start = add(storm, SIM_FAULT_START_ON, at_ns, MS(roll(storm, 500, 6000)), HOST(META, 0));

    start->disk = SIM_START_EMPTY;
    start->starts = roll(storm, 1, 4);
}

/* It starts on a backup, and then on its newest directory again. Every data server has seen a newer journal than the
 * backup by then. Otherwise it would rightly accept the backup, and the newest directory would be out of date. */
static void meta_on_backup(struct storm *storm)
{
    const int64_t heard_ns = 3 * scenario_of(storm)->cluster.settings.heartbeat_interval_ns + MS(500);
    const int64_t at_ns = heard_ns + MS(roll(storm, 2000, 6000));
    const int64_t taken_ns = MS(roll(storm, 1000, (at_ns - heard_ns) / MS(1)));
    struct sim_fault *start = add(storm, SIM_FAULT_START_ON, at_ns, MS(roll(storm, 500, 6000)), HOST(META, 0));

    sim_swarm_prefer_one_metadata(storm->swarm);
    start->disk = SIM_START_OLDER;
    start->taken_ns = taken_ns;
    start->taken_seen = true;
    start->starts = roll(storm, 1, 3);
    rush(storm, SIM_OP_PUT, taken_ns, at_ns - taken_ns);
}

/* Files newer than the backup are lost, and their names and numbers must not be confused with later ones. */
static void backup_restored(struct storm *storm)
{
    const int64_t at_ns = MS(roll(storm, 4000, 9000));
    struct sim_fault *restore = add(storm, SIM_FAULT_START_ON, at_ns, 0, HOST(META, 0));

    sim_swarm_prefer_one_metadata(storm->swarm);
    restore->disk = SIM_START_OLDER;
    restore->restored = restore->taken_seen = true;
    restore->taken_ns = at_ns - MS(roll(storm, 1, 3000));
    restart(storm, at_ns + MS(roll(storm, 1, 9000)), HOST(META, 0));
    sim_swarm_allow_losses(storm->swarm);
    sim_swarm_erasure(storm->swarm); /* the backup may not know of the conversions */
    sim_storm_outage(storm);
}

/* etcd loses its data or returns to a snapshot. The leader keeps running, so nothing may be lost. The recovery may
 * first try a standby that misses the last batches, or whose own copy of them is damaged. */
static void journal_lost(struct storm *storm)
{
    const int64_t loss_ns = MS(roll(storm, 2000, 10000));
    const int64_t at_ns = loss_ns - MS(roll(storm, 100, 1500));
    const int64_t for_ns = MS(roll(storm, 1500, 12000));
    const int64_t how = roll(storm, 0, 3);
    struct sim_fault *loss = sim_swarm_fault(storm->swarm, SIM_FAULT_JOURNAL, loss_ns, S(8));

    loss->journal = SIM_JOURNAL_RECOVERED;
    loss->taken_seen = one_in(storm, 2);
    loss->taken_ns = loss->taken_seen ? MS(roll(storm, 1, loss_ns / MS(1) - 1)) : 0;
    scenario_of(storm)->cluster.journal.external = true;
    scenario_of(storm)->cluster.settings.checkpoint_every_bytes = 4096 * roll(storm, 1, 16);
    if (how == 0)
        sim_swarm_cut(storm->swarm, at_ns, for_ns, HOST(STANDBY, 0), HOST(JOURNAL, 0));
    if (how == 1)
        add(storm, SIM_FAULT_BIT_ROT, at_ns - MS(1), 0, HOST(STANDBY, 0))->blocks = roll(storm, 1, 4);
    if (how == 1 || how == 2)
        (void)add(storm, SIM_FAULT_CRASH, at_ns, for_ns, HOST(STANDBY, 0));
    sim_storm_interrupt(storm, HOST(META, 0), "recovery",
                        (const char *const[]){"COMPARING", "MARKING", "REPLACING", "DONE", NULL});
    sim_storm_outage(storm);
}

/* One server restarts with damaged checkpoints or a damaged copy of the journal. */
static void metadata_damaged(struct storm *storm)
{
    const struct sim_host_ref server = sim_storm_host(storm, SIM_HOST_META);
    const int64_t at_ns = MS(roll(storm, 3000, 14000));

    scenario_of(storm)->cluster.settings.checkpoint_every_bytes = 4096 * roll(storm, 1, 4);
    add(storm, SIM_FAULT_BIT_ROT, at_ns, 0, server)->blocks = roll(storm, 1, 4);
    restart(storm, at_ns + MS(roll(storm, 1, 1000)), server);
    restart(storm, at_ns + S(5), HOST(LEADER, 0));
}

/* Only a client that restores a file notices a mistake with the trash. */
static void clock_and_trash(struct storm *storm)
{
    static const struct {
        enum sim_operation_kind kind;
        int64_t at_ns;
    } steps[] = {{SIM_OP_PUT, 0}, {SIM_OP_REMOVE, S(5)}, {SIM_OP_RESTORE, S(17)}};
    struct sim_scenario *scenario = scenario_of(storm);
    struct dfs_settings *settings = &scenario->cluster.settings;
    const bool at_removal = one_in(storm, 2);
    struct sim_fault *clock = add(storm, SIM_FAULT_CLOCK, S(at_removal ? 2 : 8), S(at_removal ? 5 : 12), HOST(META, 0));

    scenario->cluster.bounds.meta_uploads = 256; /* the PUT must end before the removal, even if it has to be retried */
    settings->trash_keep_ns = S(roll(storm, 60, 300));
    settings->token_leeway_ns = S(600);
    settings->token_lifetime_ns = S(3600);
    clock->offset_ns = (at_removal ? -1 : 1) * (settings->trash_keep_ns + S(roll(storm, 1, 200)));
    clock->offset_seen = true;
    restart(storm, S(10), HOST(META, 0));
    for (size_t i = 0; i < COUNT_OF(steps); i++) {
        struct sim_work *work = sim_swarm_step(storm->swarm, steps[i].kind, steps[i].at_ns, "wanted-back");
        struct sim_expect *expect = sim_scenario_expect(scenario);

        (void)snprintf(work->id, sizeof work->id, "%s", sim_operation_name(work->kind));
        expect->kind = SIM_EXPECT_OPERATION;
        (void)snprintf(expect->id, sizeof expect->id, "%s", work->id);
        expect->statuses[expect->statuses_count++] = DFS_OK;
    }
}

/* Data servers ----------------------------------------------------------------------------------------------------- */

/* All data servers share a controller that resets: reads fail, but the bytes are good. */
static void all_reads_fail(struct storm *storm)
{
    const int64_t at_ns = MS(roll(storm, 2500, 7000));
    const int64_t for_ns = MS(roll(storm, 1000, 4000));

    add(storm, SIM_FAULT_DISK_ERROR, at_ns, for_ns, HOST(ALL_DATA, 0))->operation = 1 + DFS_DISK_READ;
    rush(storm, SIM_OP_GET, at_ns, for_ns);
}

/* A server is drained, and switched off permanently before its replicas are elsewhere. Then another one dies. */
static void drained_and_off(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    const int64_t at_ns = MS(roll(storm, 2500, 7000));

    cluster->data = cluster->replication + 1; /* most blocks then have a replica on the drained server */
    cluster->servers_per_host = cluster->zones = 1;
    cluster->settings.maintenance_ns = S(roll(storm, 20, 60));
    cluster->settings.ack = DFS_SETTING_ACK_ALL;
    cluster->mount.hard = false;
    (void)add(storm, SIM_FAULT_DRAIN, at_ns + MS(roll(storm, 0, 500)), 0, HOST(DATA, 0));
    add(storm, SIM_FAULT_START_ON, S(19), 0, HOST(DATA, 0))->disk = SIM_START_NEW; /* or healing would bring it back */
    (void)add(storm, SIM_FAULT_LEAVE, at_ns + MS(roll(storm, 0, 700)), 0, HOST(DATA, 0));
    for (int64_t i = 1; i < cluster->replication; i++)
        (void)add(storm, SIM_FAULT_CRASH, S(19), 0, HOST(DATA, i));
}

/* A server returns with many surplus replicas. While their deletions wait in a queue, other servers fail. */
static void back_while_others_fail(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    const int64_t at_ns = MS(roll(storm, 2500, 3500));
    const int64_t nth = roll(storm, 3, 10);

    /* Surplus replicas are deleted ten intervals after the return, which must be before the workload ends. */
    cluster->settings.heartbeat_interval_ns = MS(300);
    cluster->settings.remove_page = roll(storm, 1, 4);
    raise_to(&cluster->data, cluster->replication + 1);
    scenario_of(storm)->works[0].paths = 300;
    rush(storm, SIM_OP_PUT, 0, at_ns);
    (void)add(storm, SIM_FAULT_CRASH, at_ns, cluster->settings.repair_grace_ns + MS(roll(storm, 1400, 2400)),
              HOST(DATA, cluster->data - 1));
    struct sim_fault *late = delay(storm, DFS_MSG_REMOVE_DONE, HOST(ALL_DATA, 0), S(2));

    late->by_ns = MS(roll(storm, 800, 1500)); /* until the failed servers are evicted */
    await_trim(late, 1);
    /* The servers after the returned one tend to hold the surplus replicas, so those before it fail. */
    for (int64_t i = 1; i < cluster->replication; i++)
        await_trim(add(storm, SIM_FAULT_CRASH, 0, S(6), HOST(DATA, cluster->data - 1 - i)), nth);
}

/* Replicas rot, and are reported between their receipts and the commit. All may rot, because every commit is late
 * until the rot is found. If such a commit succeeds, the file is lost. */
static void late_commit(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    const int64_t rot_ns = MS(roll(storm, 1500, 3000));
    struct sim_fault *late =
        delay(storm, DFS_MSG_PUT_COMMIT, HOST(ALL_CLIENTS, 0), rot_ns + MS(roll(storm, 6000, 8000)));

    late->by_ns = rot_ns + MS(roll(storm, 4000, 7000));
    add(storm, SIM_FAULT_BIT_ROT, rot_ns, 0, HOST(ALL_DATA, 0))->blocks = 1000;
    rush(storm, SIM_OP_PUT, 0, rot_ns);
    sim_swarm_holds_nothing(storm->swarm);
    cluster->settings.scrub_interval_ns = S(1);
    cluster->settings.request_timeout_ns = S(30);
    cluster->settings.upload_lease_ns = S(60);
    cluster->bounds.data_changes_kept = 1000; /* or a data server would keep joining, and report the rot too late */
}

/* Data servers forward blocks slowly, and so read them again from the disk. The disk refuses some reads, the last while
 * the file gets its name. */
static void passed_on_slowly(struct storm *storm)
{
    struct sim_scenario *scenario = scenario_of(storm);
    struct dfs_settings *settings = &scenario->cluster.settings;
    struct sim_fault *fault = sim_swarm_fault(storm->swarm, SIM_FAULT_LINK, 0, S(19));

    add_host(&fault->from, HOST(ALL_DATA, 0));
    add_host(&fault->to, HOST(ALL_DATA, 0));
    fault->network.bandwidth_seen = true;
    fault->network.bandwidth_bytes_per_s = 1000000 * roll(storm, 20, 60);
    fault = add(storm, SIM_FAULT_DISK_ERROR, 0, S(15), HOST(DATA, 0));
    fault->operation = 1 + DFS_DISK_READ;
    fault->ppb = DFS_SHARE_ONE / 100 * roll(storm, 40, 80);
    add(storm, SIM_FAULT_DISK_SLOW, 0, S(15), HOST(DATA, 0))->factor = roll(storm, 4, 12);
    settings->frame_bytes = 16384;
    settings->block_min_bytes = settings->block_max_bytes = 500000;
    settings->upload_lease_ns = S(5);
    scenario->cluster.bounds.data_pass_window = 1;
    scenario->works[0].size = (struct dfs_spread){.low = 100000, .high = 1500000};
    scenario->works[0].rate_millionths = 2000000;
    scenario->works[0].weights[SIM_OP_LOG] = 0; /* only appends of up to 64 KiB are atomic */
}

void sim_swarm_incident(struct swarm *swarm)
{
    static const struct incident {
        const char *name;
        void (*draw)(struct storm *storm);
        int64_t weight;
        int64_t metadata;  /* the fewest servers */
        bool takes_others; /* any features, commands and faults */
    } incidents[] = {
        {"meta_on_nothing", meta_on_nothing, 2, 1, false},
        {"meta_on_backup", meta_on_backup, 3, 1, false},
        {"backup_restored", backup_restored, 3, 1, false},
        {"journal_lost", journal_lost, 4, 2, false},
        {"metadata_damaged", metadata_damaged, 3, 2, false},
        {"rollback", sim_storm_rollback, 3, 3, false},
        {"clock_and_trash", clock_and_trash, 1, 1, false},
        {"all_reads_fail", all_reads_fail, 3, 1, true},
        {"drained_and_off", drained_and_off, 2, 1, false},
        {"late_commit", late_commit, 2, 1, false},
        {"back_while_others_fail", back_while_others_fail, 2, 1, false},
        {"passed_on_slowly", passed_on_slowly, 1, 1, false},
        {"disputes", sim_storm_disputes, 6, 1, false},
        {"forgery", sim_storm_forgery, 2, 1, false},
        {"power_cuts", sim_storm_power_cuts, 6, 1, true},
    };
    struct storm storm = {swarm, DRAW_INCIDENT, 0};
    const struct incident *chosen = incidents;
    int64_t total = 0;

    for (const struct incident *incident = incidents; incident < incidents + COUNT_OF(incidents); incident++) {
        total += swarm->scenario->cluster.metadata >= incident->metadata ? incident->weight : 0;
        if (swarm->scenario->cluster.metadata >= incident->metadata && roll(&storm, 1, total) <= incident->weight)
            chosen = incident;
    }
    swarm->is_scripted = !chosen->takes_others;
    sim_swarm_describe(swarm, "It has the incident", chosen->name);
    chosen->draw(&storm);
}
