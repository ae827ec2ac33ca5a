#include "sim/swarm/swarm_control.h"

#include "core/wire/message.h"

#include <stdio.h>

#define SETTINGS_PERCENT 30
#define SECRET_PERCENT 50 /* of the seeds that seal */
#define HOSTS_PERCENT 20
#define REMOVAL_PERCENT 25
#define HAND_OVER_PERCENT 30
#define UNFIT_DISK_PERCENT 12
#define REPLICATION_PERCENT 15
#define QUOTA_PERCENT 20
#define ISOLATION_PERCENT 15
#define ONE_ADDRESS_PERCENT 40
#define SLOW_INVENTORY_PERCENT 25
#define AUTH_HANDOVER_PERCENT 25
#define AUTH_DISK_PERCENT 25 /* of those */

/* Only where accounts change can an outdated auth server be noticed. */
#define ACCOUNTS_HANDOVER_PERCENT 75
#define AUTH_ISOLATION_PERCENT 40 /* of those */

/* A stream of random values of its own. Compilers evaluate arguments in different orders, so only one may roll. */
struct dice {
    struct swarm swarm;
    uint64_t rolls;
};

static struct dice dice_of(const struct swarm *swarm)
{
    return (struct dice){
        .swarm = {.scenario = swarm->scenario, .key = sim_mix(swarm->key, UINT64_C(0x636f6e74726f6c))}};
}

static int64_t roll(struct dice *dice, int64_t low, int64_t high)
{
    return between(&dice->swarm, DRAW_OPERATOR, dice->rolls++, low, high);
}

static bool hits(struct dice *dice, int64_t percent)
{
    return roll(dice, 1, 100) <= percent;
}

/* Times are given for a workload of 20 s, and shrink with a shorter one. */
static int64_t roll_time(struct dice *dice, int64_t low_ms, int64_t high_ms)
{
    const int64_t duration_ns = dice->swarm.scenario->duration_ns;

    return roll(dice, low_ms, high_ms) * (duration_ns < S(20) ? duration_ns / 20000 : MS(1));
}

/* By then, the leader knows its standbys. */
static struct sim_fault *add(struct dice *dice, enum sim_fault_kind kind)
{
    return sim_swarm_fault(&dice->swarm, kind, roll_time(dice, 3000, 15000), 0);
}

/* Only sealing detects forged blocks, and expectations rely on settings. */
static bool may_change(const struct sim_scenario *scenario)
{
    for (size_t i = 0; i < scenario->faults_count; i++) {
        const struct sim_fault *fault = &scenario->faults[i];

        if (fault->undetectable)
            return false;
    }
    for (size_t i = 0; i < scenario->expects_count; i++) {
        if (scenario->expects[i].kind == SIM_EXPECT_OPERATION || scenario->expects[i].kind == SIM_EXPECT_OPERATIONS ||
            scenario->expects[i].kind == SIM_EXPECT_REPAIRS)
            return false;
    }
    return true;
}

/* The faults were planned for the initial settings, so no value makes files less safe or repair later. */
static void change_setting(struct dice *dice)
{
    const struct sim_cluster_words *cluster = &dice->swarm.scenario->cluster;
    const struct {
        enum dfs_setting setting;
        int64_t low, high, unit;
    } choices[] = {
        {DFS_SETTING_AT_replication, cluster->replication + 1, cluster->replication + 1, 1},
        {DFS_SETTING_AT_ack, DFS_SETTING_ACK_ALL, cluster->settings.ack, 1},
        {DFS_SETTING_AT_durability, DFS_SETTING_DURABILITY_SYNC, cluster->settings.durability, 1},
        {DFS_SETTING_AT_data_transport, DFS_SETTING_DATA_TRANSPORT_TLS, DFS_SETTING_DATA_TRANSPORT_SEALED, 1},
        {DFS_SETTING_AT_data_transport, DFS_SETTING_DATA_TRANSPORT_SEALED, DFS_SETTING_DATA_TRANSPORT_SEALED, 1},
        {DFS_SETTING_AT_trash_keep, 0, 10, S(1)},
        {DFS_SETTING_AT_blocks_spread, 1, 8, 1},
        {DFS_SETTING_AT_repair_grace, 0, cluster->settings.repair_grace_ns / MS(100), MS(100)},
        {DFS_SETTING_AT_repair_per_source, 1, 8, 1},
        {DFS_SETTING_AT_repair_per_target, 1, 8, 1},
        {DFS_SETTING_AT_repair_total, 2, 16, 1},
        {DFS_SETTING_AT_repair_bandwidth, 20, 100, 1000000},
        {DFS_SETTING_AT_checkpoint_every, 1, 16, 4096},
    };
    const int64_t i = roll(dice, 0, sizeof choices / sizeof choices[0] - 1);
    struct sim_fault *fault = add(dice, SIM_FAULT_SET);
    struct sim_changes stored = {.count = 1,
                                 .at = {{.setting = choices[i].setting,
                                         .value = choices[i].unit * roll(dice, choices[i].low, choices[i].high)}}};

    fault->stored = stored;
    stored.at[0].is_unset = true;
    /* Too few data servers may be left for the higher replication. */
    if (hits(dice, 50) || choices[i].setting == DFS_SETTING_AT_replication)
        sim_swarm_fault(&dice->swarm, SIM_FAULT_SET, fault->at_ns + roll_time(dice, 1, 4000), 0)->stored = stored;
}

/* As with millions of blocks: after a restart or failover, clients work for seconds while data servers report. */
static void slow_inventories(struct dice *dice)
{
    struct sim_cluster_words *cluster = &dice->swarm.scenario->cluster;
    struct sim_fault *fault = sim_swarm_fault(&dice->swarm, SIM_FAULT_DELAY, S(1), S(19));

    sim_host_refs_add(&fault->from, SIM_HOST_ALL_DATA, 0);
    sim_host_refs_add(&fault->to, SIM_HOST_ALL_META, 0);
    fault->message = DFS_MSG_INVENTORY;
    fault->by_ns = MS(roll(dice, 20, 150));
    cluster->settings.inventory_page = roll(dice, 1, 3);
    cluster->bounds.data_inventory_window = 1;
}

/* Never below the initial setting, for which the faults were planned. */
static void change_replication(struct dice *dice)
{
    const int64_t setting = dice->swarm.scenario->cluster.replication;
    struct sim_fault *fault = add(dice, SIM_FAULT_REPLICATION);
    const int64_t at_ns = fault->at_ns;

    fault->replicas = setting + 1;
    if (hits(dice, 60))
        sim_swarm_fault(&dice->swarm, SIM_FAULT_REPLICATION, at_ns + MS(roll(dice, 1, 8000)), 0)->replicas = setting;
}

/* About as much as the workload stores, so that programs meet refusals and successes, and continue after both. */
static void set_quota(struct dice *dice)
{
    const int64_t for_ns = roll_time(dice, 1000, 9000);
    struct sim_fault *fault = sim_swarm_fault(&dice->swarm, SIM_FAULT_QUOTA, roll_time(dice, 1000, 8000), for_ns);
    struct sim_quota *quota = &fault->quota;

    if (hits(dice, 60))
        (void)snprintf(quota->directory, sizeof quota->directory, dice->swarm.scenario->s3.gateways > 0 ? "s3" : "mix");
    else
        (void)snprintf(quota->account, sizeof quota->account, "c%d",
                       (int)roll(dice, 1, dice->swarm.scenario->cluster.clients));
    quota->files_seen = hits(dice, 40);
    quota->files = quota->files_seen ? roll(dice, 1, 30) : 0;
    quota->bytes_seen = !quota->files_seen || hits(dice, 30);
    quota->bytes = quota->bytes_seen ? 1000 * roll(dice, 1, INT64_C(1) << roll(dice, 3, 10)) : 0;
}

void sim_swarm_control(const struct swarm *swarm)
{
    struct dice dice = dice_of(swarm);

    if (!may_change(swarm->scenario))
        return;
    for (int64_t left = hits(&dice, SETTINGS_PERCENT) ? roll(&dice, 1, 6) : 0; left > 0; left--)
        change_setting(&dice);
    if (hits(&dice, SECRET_PERCENT) && sim_scenario_may_seal(swarm->scenario)) {
        struct sim_fault *fault = add(&dice, SIM_FAULT_ADD_SECRET);

        sim_host_refs_add(&fault->hosts, SIM_HOST_ALL_META, 0);
        fault->in_turn_seen = true;
        fault->in_turn_ns = MS(roll(&dice, 0, 2000));
    }
    if (hits(&dice, HOSTS_PERCENT) && swarm->scenario->cluster.auth == 1)
        sim_host_refs_add(&add(&dice, SIM_FAULT_CONTROL_HOSTS)->hosts, SIM_HOST_ALL_META, 0);
    /* Repair waits for the inventories, and servers fail permanently only after it has had its usual time. */
    if (hits(&dice, SLOW_INVENTORY_PERCENT) && (swarm->gone == 0 || swarm->beyond))
        slow_inventories(&dice);
    if (hits(&dice, REPLICATION_PERCENT) && swarm->scenario->cluster.data > swarm->scenario->cluster.replication)
        change_replication(&dice);
    if (hits(&dice, QUOTA_PERCENT))
        set_quota(&dice);
}

static void remove_host(struct dice *dice, uint32_t removed)
{
    sim_host_refs_add(&sim_swarm_fault(&dice->swarm, SIM_FAULT_CONTROL_HOSTS, S(1), 0)->hosts, SIM_HOST_ALL_META, 0);
    struct sim_fault *fault = add(dice, SIM_FAULT_CONTROL_HOSTS);

    for (uint32_t i = 0; i < dice->swarm.scenario->cluster.metadata; i++) {
        if (i != removed)
            sim_host_refs_add(&fault->hosts, SIM_HOST_META, i);
    }
}

static void isolate_leader(struct dice *dice)
{
    struct sim_fault *fault = add(dice, SIM_FAULT_PARTITION);

    fault->for_ns = MS(roll(dice, 2000, 8000));
    fault->groups_count = 2;
    sim_host_refs_add(&fault->groups[0], SIM_HOST_LEADER, 0);
    sim_host_refs_add(&fault->groups[1], SIM_HOST_ALL_DATA, 0);
}

/* One auth server crashes, pauses, or loses the metadata servers, the other auth server or both. */
static void fail_auth(struct dice *dice, uint32_t server, int64_t at_ns, int64_t for_ns)
{
    const int64_t how = roll(dice, 0, 5);
    const enum sim_fault_kind kind = how < 2 ? SIM_FAULT_CRASH : how == 2 ? SIM_FAULT_PAUSE : SIM_FAULT_PARTITION;
    struct sim_fault *fault = sim_swarm_fault(&dice->swarm, kind, at_ns, for_ns);

    if (kind != SIM_FAULT_PARTITION) {
        sim_host_refs_add(&fault->hosts, SIM_HOST_AUTH, server);
        return;
    }
    fault->groups_count = 2;
    sim_host_refs_add(&fault->groups[0], SIM_HOST_AUTH, server);
    if (how != 3)
        sim_host_refs_add(&fault->groups[1], SIM_HOST_ALL_META, 0);
    if (how != 4)
        sim_host_refs_add(&fault->groups[1], SIM_HOST_AUTH, 1 - server);
}

/* For longer than its lease, while clients still reach it. */
static void isolate_secondary(struct dice *dice, int64_t at_ns)
{
    struct sim_fault *fault = sim_swarm_fault(&dice->swarm, SIM_FAULT_PARTITION, at_ns, MS(roll(dice, 9000, 16000)));

    fault->groups_count = 2;
    sim_host_refs_add(&fault->groups[0], SIM_HOST_AUTH, 1);
    sim_host_refs_add(&fault->groups[1], SIM_HOST_AUTH, 0);
    if (hits(dice, 60))
        sim_host_refs_add(&fault->groups[1], SIM_HOST_ALL_META, 0);
}

static void hand_auth_over(struct dice *dice)
{
    struct sim_scenario *scenario = dice->swarm.scenario;
    const int64_t at_ns = MS(roll(dice, 4000, 7000));

    for (size_t i = 0; i < scenario->faults_count; i++)
        if (scenario->faults[i].kind == SIM_FAULT_PROMOTE)
            return;
    scenario->cluster.auth = 2;
    scenario->cluster.auth_handover = true;
    sim_host_refs_add(&sim_swarm_fault(&dice->swarm, SIM_FAULT_CONTROL_HOSTS, MS(500), 0)->hosts, SIM_HOST_ALL_META, 0);
    if (hits(dice, AUTH_DISK_PERCENT)) {
        struct sim_fault *fault =
            sim_swarm_fault(&dice->swarm, SIM_FAULT_DISK_FULL, at_ns, MS(roll(dice, 20000, 28000)));

        sim_host_refs_add(&fault->hosts, SIM_HOST_AUTH, hits(dice, 30));
        /* A primary that stays in office shows only after the handover is overdue. */
        if (scenario->duration_ns < S(35))
            scenario->duration_ns = S(35);
        return;
    }
    if (scenario->admin.accounts_ns > 0 && hits(dice, AUTH_ISOLATION_PERCENT)) {
        isolate_secondary(dice, at_ns);
        return;
    }
    fail_auth(dice, 0, at_ns, MS(roll(dice, 9000, 16000)));
    sim_swarm_interrupt(&dice->swarm, (struct sim_host_ref){SIM_HOST_AUTH, 1}, "auth_role",
                        (const char *const[]){"PROMOTING", "PRIMARY", NULL});
    /* The secondary misses the last changes, or fails while it takes over. */
    if (!hits(dice, 50))
        return;
    const int64_t for_ns = MS(roll(dice, 500, 5000));

    fail_auth(dice, 1, at_ns + MS(hits(dice, 60) ? roll(dice, -3500, 0) : roll(dice, 8000, 12000)), for_ns);
}

/* For long enough that the leader hands over, unless the standbys have the same fault. */
static void harm_disks(struct dice *dice)
{
    const bool is_full = hits(dice, 50);
    struct sim_fault *fault = add(dice, is_full ? SIM_FAULT_DISK_FULL : SIM_FAULT_DISK_ERROR);

    fault->for_ns = MS(roll(dice, 9000, 30000));
    if (!is_full) {
        fault->operation = 1 + DFS_DISK_WRITE;
        fault->ppb = DFS_SHARE_ONE;
        fault->ppb_seen = true;
    }
    if (!is_full || hits(dice, 50)) {
        sim_host_refs_add(&fault->hosts, SIM_HOST_LEADER, 0);
        return;
    }
    for (uint32_t i = 0; i < dice->swarm.scenario->cluster.metadata; i++)
        sim_host_refs_add(&fault->hosts, SIM_HOST_META, i);
}

void sim_swarm_control_metadata(const struct swarm *swarm)
{
    struct sim_cluster_words *cluster = &swarm->scenario->cluster;
    struct dice dice = dice_of(swarm);
    bool keeps_first = true;

    if (!may_change(swarm->scenario))
        return;
    for (int64_t left = hits(&dice, HAND_OVER_PERCENT) ? roll(&dice, 1, 3) : 0; left > 0; left--)
        sim_host_refs_add(&add(&dice, SIM_FAULT_HAND_OVER)->hosts, SIM_HOST_STANDBY, 0);
    if (hits(&dice, ISOLATION_PERCENT))
        isolate_leader(&dice);
    if (hits(&dice, REMOVAL_PERCENT) && cluster->metadata > 2) {
        const uint32_t removed = (uint32_t)roll(&dice, 0, cluster->metadata - 1);

        remove_host(&dice, removed);
        keeps_first = removed != 0;
    }
    struct dice auth_dice = {.swarm = {.scenario = swarm->scenario, .key = sim_mix(dice.swarm.key, 1)}};

    if (hits(&auth_dice, swarm->scenario->admin.accounts_ns > 0 ? ACCOUNTS_HANDOVER_PERCENT : AUTH_HANDOVER_PERCENT))
        hand_auth_over(&auth_dice);
    /* A client whose first contact is too late learns no addresses. */
    cluster->one_address = hits(&dice, ONE_ADDRESS_PERCENT) && keeps_first && cluster->auth == 1;
    if (hits(&dice, UNFIT_DISK_PERCENT))
        harm_disks(&dice);
}
