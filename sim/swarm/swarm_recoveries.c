/* swarm_recoveries.c - losses from which an operator recovers as the manual says, while the workload continues. */
#include "sim/swarm/swarm_internal.h"

#include "core/wire/message.h"

static int64_t number(const struct swarm *swarm, uint64_t which, int64_t low, int64_t high)
{
    return between(swarm, DRAW_STORM, 100 + which, low, high);
}

static struct sim_fault *fault_of(struct swarm *swarm, enum sim_fault_kind kind, int64_t at_ns, int64_t for_ns,
                                  struct sim_host_ref host)
{
    struct sim_fault *fault = sim_swarm_fault(swarm, kind, at_ns, for_ns);

    sim_host_refs_add(&fault->hosts, host.kind, host.index);
    return fault;
}

static void crash(struct swarm *swarm, int64_t at_ns, struct sim_host_ref host)
{
    fault_of(swarm, SIM_FAULT_CRASH, at_ns, MS(number(swarm, 1, 50, 1500)), host)->unsynced = SIM_UNSYNCED_SEEDED;
}

/* Files newer than the backup are lost, and their names and numbers must not be confused with later ones. */
static void backup_restored(struct swarm *swarm)
{
    const struct sim_host_ref meta = {.kind = SIM_HOST_META};
    const int64_t at_ns = MS(number(swarm, 2, 4000, 9000));
    struct sim_fault *restore = fault_of(swarm, SIM_FAULT_START_ON, at_ns, 0, meta);

    sim_swarm_prefer_one_metadata(swarm);
    restore->disk = SIM_START_OLDER;
    restore->restored = true;
    restore->taken_ns = at_ns - MS(number(swarm, 3, 1, 3000));
    restore->taken_seen = true;
    crash(swarm, at_ns + MS(number(swarm, 4, 1, 9000)), meta);
    struct sim_expect *lost = sim_scenario_expect(swarm->scenario);

    lost->kind = SIM_EXPECT_LOST;
    lost->at_least_seen = true;
}

static void disk_replaced(struct swarm *swarm)
{
    const struct sim_host_ref server = {SIM_HOST_DATA, (uint16_t)number(swarm, 2, 0, swarm->data - 1)};
    const int64_t at_ns = MS(number(swarm, 3, 2000, 12000));

    fault_of(swarm, SIM_FAULT_START_ON, at_ns, 0, server)->disk = SIM_START_NEW;
    crash(swarm, at_ns + MS(number(swarm, 4, -1000, 3000)), (struct sim_host_ref){.kind = SIM_HOST_LEADER});
}

/* A disk fails under a server that keeps running. */
static void disk_failed(struct swarm *swarm)
{
    const struct sim_host_ref server = {SIM_HOST_DATA, (uint16_t)number(swarm, 2, 0, swarm->data - 1)};
    const int64_t at_ns = MS(number(swarm, 3, 2000, 12000));

    (void)fault_of(swarm, SIM_FAULT_DISK_ERROR, at_ns, 0, server);
    sim_swarm_retire(swarm, server.index);
    crash(swarm, at_ns + MS(number(swarm, 4, -1000, 3000)), (struct sim_host_ref){.kind = SIM_HOST_LEADER});
}

/* The disks of one role are full, and a server restarts before the operator frees some space. */
static void disks_filled(struct swarm *swarm)
{
    const bool of_data = number(swarm, 2, 0, 2) == 0;
    const int64_t at_ns = MS(number(swarm, 3, 2000, 8000));

    (void)fault_of(swarm, SIM_FAULT_DISK_FULL, at_ns, MS(number(swarm, 4, 1000, 9000)),
                   (struct sim_host_ref){.kind = of_data ? SIM_HOST_ALL_DATA : SIM_HOST_ALL_META});
    crash(swarm, at_ns + MS(number(swarm, 5, 0, 9000)),
          (struct sim_host_ref){.kind = of_data ? SIM_HOST_DATA : SIM_HOST_LEADER});
}

/* The clients return after minutes, in which tokens, keys, idle connections, the trash and the orphans of a crash have
 * expired. The auth server may be down for most of that time. */
static void long_break(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;
    struct dfs_settings *settings = &scenario->cluster.settings;
    const int64_t end_ns = scenario->duration_ns;
    struct sim_work *again = sim_scenario_work(scenario);

    for (size_t i = 0; i + 1 < scenario->works_count; i++) {
        struct sim_repeat *repeat = &scenario->works[i].repeat;

        if (repeat->every_ns > 0 && !repeat->until_seen)
            *repeat = (struct sim_repeat){.every_ns = repeat->every_ns, .until_ns = end_ns, .until_seen = true};
    }
    scenario->duration_ns = S(number(swarm, 2, 100, 360));
    *again = scenario->works[0];
    again->from_ns = scenario->duration_ns - S(8);
    again->to_ns = scenario->duration_ns;
    scenario->admin.accounts_ns *= scenario->duration_ns / end_ns; /* as many actions as in other seeds */
    scenario->admin.status_ns *= scenario->duration_ns / end_ns;
    settings->heartbeat_interval_ns = MS(1500);
    settings->token_lifetime_ns = S(number(swarm, 3, 40, 200));
    settings->lost_keep_ns = S(number(swarm, 4, 10, 60));
    crash(swarm, MS(number(swarm, 5, 12000, 20000)), (struct sim_host_ref){.kind = SIM_HOST_LEADER});
    if (number(swarm, 6, 0, 1) == 0)
        (void)sim_swarm_fault(swarm, SIM_FAULT_ROTATE_KEYS, S(number(swarm, 7, 1, 24)), 0);
    if (number(swarm, 8, 0, 1) == 0)
        (void)fault_of(swarm, SIM_FAULT_CRASH, S(25), scenario->duration_ns - S(number(swarm, 9, 27, 50)),
                       (struct sim_host_ref){.kind = SIM_HOST_AUTH});
}

/* A firewall drops the datagrams of a data server in one direction, until the operator notices. */
static void datagrams_blocked(struct swarm *swarm)
{
    const bool is_outgoing = number(swarm, 2, 0, 1) == 0;
    struct sim_fault *drop = sim_swarm_fault(swarm, SIM_FAULT_DROP, MS(number(swarm, 3, 0, 3000)), S(16));

    drop->message = is_outgoing ? DFS_MSG_HEARTBEAT : DFS_MSG_HEARTBEAT_ACK;
    sim_host_refs_add(is_outgoing ? &drop->from : &drop->to, SIM_HOST_DATA,
                      (uint32_t)number(swarm, 4, 0, swarm->data - 1));
}

void sim_swarm_recovery(struct swarm *swarm)
{
    static void (*const kinds[])(struct swarm *) = {backup_restored, disk_replaced,     disks_filled,
                                                    long_break,      datagrams_blocked, disk_failed};

    for (uint32_t i = 0; i < swarm->data; i++)
        sim_swarm_occupy(swarm, i, 0, INT64_MAX);
    if (swarm->has_shards && number(swarm, 20, 0, 1) == 0)
        backup_restored(swarm); /* it may not know of the conversions */
    else
        kinds[number(swarm, 0, 0, sizeof kinds / sizeof kinds[0] - 1)](swarm);
    sim_swarm_outage(swarm);
}

/* A standby that misses the last batches, or whose own copy of them is damaged. The recovery may try it first. */
static void standby_falls_behind(struct swarm *swarm, int64_t loss_ns)
{
    const struct sim_host_ref standby = {.kind = SIM_HOST_STANDBY};
    const int64_t at_ns = loss_ns - MS(number(swarm, 10, 100, 1500));
    const int64_t for_ns = MS(number(swarm, 11, 1500, 12000));
    const int64_t how = number(swarm, 12, 0, 2);

    swarm->scenario->cluster.settings.checkpoint_every_bytes = 4096 * number(swarm, 13, 1, 16);
    if (how == 0) {
        struct sim_fault *cut = sim_swarm_fault(swarm, SIM_FAULT_PARTITION, at_ns, for_ns);

        cut->groups_count = 2;
        sim_host_refs_add(&cut->groups[0], SIM_HOST_STANDBY, 0);
        sim_host_refs_add(&cut->groups[1], SIM_HOST_JOURNAL, 0);
        return;
    }
    if (how == 1)
        fault_of(swarm, SIM_FAULT_BIT_ROT, at_ns - MS(1), 0, standby)->blocks = number(swarm, 14, 1, 4);
    fault_of(swarm, SIM_FAULT_CRASH, at_ns, for_ns, standby)->unsynced = SIM_UNSYNCED_SEEDED;
}

/* etcd loses its data or returns to a snapshot. The leader keeps running, so nothing may be lost. */
static void journal_lost(struct swarm *swarm)
{
    struct sim_fault *loss = sim_swarm_fault(swarm, SIM_FAULT_JOURNAL, MS(number(swarm, 2, 2000, 10000)), S(8));

    loss->journal = SIM_JOURNAL_RECOVERED;
    loss->taken_seen = number(swarm, 3, 0, 1) == 0;
    loss->taken_ns = loss->taken_seen ? MS(number(swarm, 4, 1, loss->at_ns / MS(1) - 1)) : 0;
    if (number(swarm, 5, 0, 3) > 0)
        standby_falls_behind(swarm, loss->at_ns);
    sim_swarm_interrupt(swarm, (struct sim_host_ref){.kind = SIM_HOST_META}, "recovery",
                        (const char *const[]){"COMPARING", "MARKING", "REPLACING", "DONE", NULL});
}

/* One server restarts with damaged checkpoints or a damaged copy of the journal. */
static void metadata_damaged(struct swarm *swarm)
{
    const struct sim_host_ref server = {SIM_HOST_META,
                                        (uint16_t)number(swarm, 2, 0, swarm->scenario->cluster.metadata - 1)};
    const int64_t at_ns = MS(number(swarm, 3, 3000, 14000));

    swarm->scenario->cluster.settings.checkpoint_every_bytes = 4096 * number(swarm, 4, 1, 4);
    fault_of(swarm, SIM_FAULT_BIT_ROT, at_ns, 0, server)->blocks = number(swarm, 5, 1, 4);
    crash(swarm, at_ns + MS(number(swarm, 6, 1, 1000)), server);
    crash(swarm, at_ns + S(5), (struct sim_host_ref){.kind = SIM_HOST_LEADER});
}

void sim_swarm_recovery_metadata(struct swarm *swarm)
{
    swarm->scenario->faults_count = 0;
    (number(swarm, 0, 0, 1) == 0 ? journal_lost : metadata_damaged)(swarm);
    sim_swarm_outage(swarm);
}
