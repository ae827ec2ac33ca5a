/* swarm_commands.c - what an operator changes while the workload runs. */
#include "sim/swarm/swarm_internal.h"

#include "core/meta/persist/settings.h"
#include "core/wire/message.h"

#include <stdio.h>

/* By then, the leader knows its standbys. */
static struct sim_fault *add(struct storm *storm, enum sim_fault_kind kind)
{
    return sim_swarm_fault(storm->swarm, kind, scenario_of(storm)->duration_ns / 1000 * roll(storm, 150, 750), 0);
}

/* Any number of replicas that the cluster can hold. */
static int64_t draw_replicas(struct storm *storm)
{
    const struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    const int64_t least = storm->swarm->has_victim ? cluster->replication : 1;

    return roll(storm, least, cluster->replication + (cluster->data > cluster->replication));
}

/* false: the setting has no range for the swarm. */
static bool draw_value(struct storm *storm, enum dfs_setting setting, int64_t *ret_value)
{
    int64_t low = 0;
    int64_t high = 0;

    switch ((int)setting) {
    case DFS_SETTING_AT_replication:
        *ret_value = draw_replicas(storm);
        return true;
    case DFS_SETTING_AT_data_transport:
        *ret_value = one_in(storm, 3) ? DFS_SETTING_DATA_TRANSPORT_TLS : DFS_SETTING_DATA_TRANSPORT_SEALED;
        return true;
    case DFS_SETTING_AT_ack:
        high = DFS_SETTING_ACK_AVAILABLE;
        break;
    case DFS_SETTING_AT_durability: /* only some seeds expect to lose asynchronous files */
        high = scenario_of(storm)->cluster.settings.durability;
        break;
    case DFS_SETTING_AT_repair_bandwidth:
    case DFS_SETTING_AT_rebalance_bandwidth:
        low = 1000000;
        high = 100000000;
        break;
    default:
        if (!dfs_settings_knob(setting, &low, &high))
            return false;
    }
    *ret_value = roll(storm, low, high);
    return true;
}

/* Any cluster-wide setting, and more often those that decide how files are stored. */
static void change_setting(struct storm *storm)
{
    static const char *const usual[] = {"replication", "ack", "data_transport", "data_transport", "trash_keep"};
    const char *name = one_in(storm, 2)
                           ? ONE_OF(storm, usual)
                           : meta_setting_name((enum dfs_meta_setting)roll(storm, 0, DFS_META_SETTING_COUNT - 1));
    const enum dfs_setting setting =
        (enum dfs_setting)(dfs_keytable_find(&dfs_settings_table, name) - dfs_settings_table.rows);
    struct sim_changes stored = {.count = 1, .at = {{.setting = setting}}};

    if (!draw_value(storm, setting, &stored.at[0].value))
        return;
    struct sim_fault *fault = add(storm, SIM_FAULT_SET);

    fault->stored = stored;
    stored.at[0].is_unset = true;
    /* Too few data servers may be left for a higher replication. */
    if (one_in(storm, 2) || setting == DFS_SETTING_AT_replication)
        sim_swarm_fault(storm->swarm, SIM_FAULT_SET, fault->at_ns + moment(storm) / 4, 0)->stored = stored;
}

static void change_settings(struct storm *storm)
{
    for (int64_t left = roll(storm, 1, 6); left > 0; left--)
        change_setting(storm);
}

static void change_replication(struct storm *storm)
{
    for (int64_t left = roll(storm, 1, 2); left > 0; left--) {
        const int64_t replicas = draw_replicas(storm);

        add(storm, SIM_FAULT_REPLICATION)->replicas = replicas;
    }
}

static void add_secret(struct storm *storm)
{
    if (!sim_scenario_may_seal(scenario_of(storm)))
        return;
    struct sim_fault *fault = add(storm, SIM_FAULT_ADD_SECRET);

    add_host(&fault->hosts, HOST(ALL_META, 0));
    fault->in_turn_seen = true;
    fault->in_turn_ns = MS(roll(storm, 0, 2000));
}

/* As with millions of blocks: after a restart or failover, clients work for seconds while data servers report. */
static void slow_inventories(struct storm *storm)
{
    struct sim_scenario *scenario = scenario_of(storm);
    struct sim_fault *fault = sim_swarm_fault(storm->swarm, SIM_FAULT_DELAY, S(1), scenario->duration_ns);

    add_host(&fault->from, HOST(ALL_DATA, 0));
    add_host(&fault->to, HOST(ALL_META, 0));
    fault->message = DFS_MSG_INVENTORY;
    fault->by_ns = MS(roll(storm, 20, 150));
    scenario->cluster.settings.inventory_page = roll(storm, 1, 3);
    scenario->cluster.bounds.data_inventory_window = 1;
}

/* About as much as the workload stores, so that programs meet refusals and successes, and continue after both. */
static void set_quota(struct storm *storm)
{
    const bool has_s3 = scenario_of(storm)->s3.gateways > 0;
    const int64_t for_ns = moment(storm) / 2;
    struct sim_quota *quota = &sim_swarm_fault(storm->swarm, SIM_FAULT_QUOTA, moment(storm) / 2, for_ns)->quota;

    if (!one_in(storm, 3))
        (void)snprintf(quota->directory, sizeof quota->directory, has_s3 ? "s3" : "mix");
    else if (has_s3 && !one_in(storm, 3))
        (void)snprintf(quota->account, sizeof quota->account, "s3-owner");
    else
        (void)snprintf(quota->account, sizeof quota->account, "c%d",
                       (int)roll(storm, 1, scenario_of(storm)->cluster.clients));
    quota->files_seen = one_in(storm, 3);
    quota->files = quota->files_seen ? roll(storm, 1, 30) : 0;
    quota->bytes_seen = !quota->files_seen || one_in(storm, 3);
    quota->bytes = quota->bytes_seen ? 1000 * magnitude(storm, 10) : 0;
}

/* Some drains cannot end, because the cluster has no other place for the blocks. */
static void drain(struct storm *storm)
{
    const struct sim_host_ref host = sim_storm_host(storm, SIM_HOST_DATA);
    struct sim_fault *fault = add(storm, SIM_FAULT_DRAIN);

    add_host(&fault->hosts, host);
    fault->for_ns = moment(storm) / 2;
}

static void rebalance(struct storm *storm)
{
    for (int64_t left = roll(storm, 1, 3); left > 0; left--)
        add_host(&add(storm, SIM_FAULT_REBALANCE)->hosts, HOST(META, 0));
}

static void rotate_keys(struct storm *storm)
{
    (void)add(storm, SIM_FAULT_ROTATE_KEYS);
}

static void hand_over(struct storm *storm)
{
    for (int64_t left = roll(storm, 1, 3); left > 0 && scenario_of(storm)->cluster.metadata > 1; left--)
        add_host(&add(storm, SIM_FAULT_HAND_OVER)->hosts, HOST(STANDBY, 0));
}

/* The list is stored, and with three or more servers one of them is then removed. */
static void change_control_hosts(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    const int64_t removed = cluster->metadata > 2 && !one_in(storm, 3) ? roll(storm, 0, cluster->metadata - 1) : -1;

    if (cluster->auth > 1)
        return;
    (void)sim_swarm_fault_of(storm->swarm, SIM_FAULT_CONTROL_HOSTS, S(1), 0, HOST(ALL_META, 0));
    /* A client whose first contact is too late learns no addresses. */
    cluster->one_address = cluster->metadata > 1 && removed != 0 && one_in(storm, 2);
    if (removed < 0)
        return;
    struct sim_fault *fault = add(storm, SIM_FAULT_CONTROL_HOSTS);

    for (int64_t i = 0; i < cluster->metadata; i++) {
        if (i != removed)
            add_host(&fault->hosts, HOST(META, i));
    }
}

/* For long enough that the leader hands over, unless the standbys have the same fault. */
static void harm_disks(struct storm *storm)
{
    const bool is_full = one_in(storm, 2);
    struct sim_fault *fault = add(storm, is_full ? SIM_FAULT_DISK_FULL : SIM_FAULT_DISK_ERROR);

    fault->for_ns = MS(roll(storm, 9000, 30000));
    fault->operation = is_full ? 0 : 1 + DFS_DISK_WRITE;
    add_host(&fault->hosts, is_full && one_in(storm, 2) ? HOST(ALL_META, 0) : HOST(LEADER, 0));
}

void sim_swarm_commands(struct swarm *swarm)
{
    static const struct {
        void (*add)(struct storm *storm);
        int64_t one_in;
    } commands[] = {{change_settings, 3}, {change_replication, 6},
                    {add_secret, 2},      {slow_inventories, 6},
                    {set_quota, 5},       {drain, 8},
                    {rebalance, 5},       {rotate_keys, 10},
                    {hand_over, 4},       {change_control_hosts, 3},
                    {harm_disks, 14}};
    struct storm storm = {swarm, DRAW_COMMANDS, 0};

    for (size_t i = 0; i < COUNT_OF(commands); i++) {
        if (one_in(&storm, commands[i].one_in))
            commands[i].add(&storm);
    }
}
