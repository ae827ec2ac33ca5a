/* What happens to the cluster during the lifecycle: changed settings, crashes, failovers and partitions. */
#include "sim/operator/lifecycle_internal.h"

#include "sim/nemesis/nemesis.h"
#include "sim/replicas/copies.h"
#include "sim/world/settings.h"

/* Longer than a failover takes, and much shorter than a client retries. */
#define FAULT_MS_MAX 4000

/* A file may have only one replica, and its reader should find that again. */
#define DATA_FAULT_MS_MAX 200

static int64_t value_of(const struct dfs_settings *settings, enum dfs_setting setting)
{
    return dfs_key_get(&dfs_settings_table.rows[setting], settings);
}

void life_set(struct sim_lifecycle *life, enum dfs_setting setting, int64_t value)
{
    struct sim_cluster *cluster = life->run->cluster;

    if (life_has_failed(life) || value_of(&cluster->options.settings, setting) == value)
        return;
    sim_setting_requested(cluster, setting, true, value);
    (void)SIM_REQUEST(life->owner, DFS_OK, SET_SETTING, set_setting,
                      .name = dfs_text_of(dfs_settings_table.rows[setting].name), .is_set = 1,
                      .value = (uint64_t)value);
    sim_setting_answered(cluster, life->owner->status);
}

void life_change_setting(struct sim_lifecycle *life)
{
    const struct dfs_settings *now = &life->run->cluster->options.settings;

    if (life_draw(life, 2) == 0) {
        const int64_t replication = 1 + life_draw(life, (uint64_t)life->settings.replication);

        life_subject(life, "the owner sets the replication to %d", (int)replication);
        life_set(life, DFS_SETTING_AT_replication, replication);
        return;
    }
    const bool seals = now->data_transport != DFS_SETTING_DATA_TRANSPORT_SEALED;

    life_subject(life, "the owner turns encryption %s", seals ? "on" : "off");
    life_set(life, DFS_SETTING_AT_data_transport,
             seals ? DFS_SETTING_DATA_TRANSPORT_SEALED : DFS_SETTING_DATA_TRANSPORT_TLS);
}

void life_settings_restore(struct sim_lifecycle *life)
{
    life_set(life, DFS_SETTING_AT_replication, life->settings.replication);
    life_set(life, DFS_SETTING_AT_data_transport, life->settings.data_transport);
}

/* Faults ----------------------------------------------------------------------------------------------------------- */

static void fault_end(void *arg, struct sim_world *world)
{
    struct sim_lifecycle *life = arg;

    if (life->fault == LIFE_CRASH && !sim_host_is_up(life->victim)) /* a late fault of the scenario may start it */
        sim_host_restart(life->victim);
    if (life->fault == LIFE_PAUSE)
        sim_host_resume(life->victim);
    if (life->fault == LIFE_PARTITION)
        (void)sim_partition_heal(world, life->partition);
    sim_nemesis_note_fault(life->run->nemesis, life->victim, false);
    life->victim = NULL;
}

static void cut_off(struct sim_lifecycle *life)
{
    struct sim_cluster *cluster = life->run->cluster;
    struct sim_host *metas[SIM_METADATA_MAX];
    const struct sim_group groups[] = {{&life->victim, 1}, {metas, sim_cluster_metas(cluster)}};

    for (uint32_t i = 0; i < sim_cluster_metas(cluster); i++)
        metas[i] = sim_cluster_meta_node(cluster, i)->host;
    life->partition = sim_partition_cut(life->run->world, groups, 2, false);
}

static void fault_begin(void *arg, struct sim_world *world)
{
    struct sim_lifecycle *life = arg;
    const bool is_data = ((const struct sim_node *)sim_host_user(life->victim))->role == DFS_ROLE_DATA;
    const dfs_duration_ns duration = life_draw(life, is_data ? DATA_FAULT_MS_MAX : FAULT_MS_MAX) * DFS_MILLISECONDS;

    sim_nemesis_note_fault(life->run->nemesis, life->victim, true);
    if (life->fault == LIFE_CRASH)
        sim_host_crash(life->victim, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
    else if (life->fault == LIFE_PAUSE)
        sim_host_pause(life->victim);
    else
        cut_off(life);
    sim_world_call(world, sim_world_now(world) + duration, fault_end, life);
}

static struct sim_host *spare_data_server(struct sim_lifecycle *life)
{
    struct sim_host_set active;
    const uint32_t data = life_draw(life, life->run->cluster->options.data);
    const bool is_spare = sim_copies_active(life->run, &active) > life->settings.replication;

    return is_spare && sim_host_set_has(&active, 2 + data) ? life->run->cluster->data[data].host : NULL;
}

void life_fault_arm(struct sim_lifecycle *life)
{
    const uint32_t kind = life_draw(life, 6);
    struct sim_world *world = life->run->world;

    if (life->victim != NULL)
        return;
    life->fault = kind < 3 ? LIFE_CRASH : kind == 3 ? LIFE_PAUSE : LIFE_PARTITION;
    if (life->fault == LIFE_PARTITION)
        life->victim = life->programs[life_draw(life, SIM_INODES_DESCRIPTORS)].calls.node.host;
    else
        life->victim = kind == 0 ? spare_data_server(life) : sim_cluster_meta_host(life->run->cluster);
    if (life->victim != NULL) /* a request takes from one to tens of milliseconds */
        sim_world_call(world, sim_world_now(world) + life_draw(life, DFS_MILLISECONDS << life_draw(life, 6)),
                       fault_begin, life);
}

void life_fault_await(struct sim_lifecycle *life)
{
    while (life->victim != NULL)
        sim_console_sleep(life->owner, 100 * DFS_MILLISECONDS);
    (void)SIM_REQUEST(life->owner, DFS_OK, WITHOUT, without, 0); /* waits for the data servers */
}
