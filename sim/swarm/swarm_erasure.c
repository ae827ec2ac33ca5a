/* swarm_erasure.c - storage labels, on any cluster that has enough data servers for shards. */
#include "sim/swarm/swarm_internal.h"

#include "core/base/mem.h"
#include "core/wire/message.h"

/* A rebuild needs one connection to its target, and others for the shards. */
#define CONNECTIONS_LEAST 4

static void label(struct storm *storm, int64_t at_ns, enum dfs_label value)
{
    sim_swarm_fault(storm->swarm, SIM_FAULT_STORAGE, at_ns, 0)->label = (int)value;
}

/* Shards of several chunks need blocks of over 256 KB. */
static void enlarge_blocks(struct storm *storm)
{
    struct dfs_settings *settings = &scenario_of(storm)->cluster.settings;
    struct sim_work *mix = &scenario_of(storm)->works[0];

    settings->block_min_bytes = settings->block_max_bytes = 1000 * roll(storm, 70, 600);
    raise_to(&settings->frame_bytes, DFS_CHUNK_BYTES);
    mix->size.high = settings->block_max_bytes;
    mix->rate_millionths = 500000;
    mix->weights[SIM_OP_LOG] = 0; /* only appends of up to 64 KiB are atomic */
}

/* Writes stop at the reserve, most shards at half of it, and those beside a replica at its end. */
static void fill_disks(struct storm *storm)
{
    const struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;
    const int64_t reserve_bytes = cluster->capacity_bytes / 1000 * (cluster->settings.reserve_ppb / 1000000);
    struct sim_fault *fault =
        sim_swarm_fault_of(storm->swarm, SIM_FAULT_DISK_FULL, moment(storm) / 3, S(12), HOST(ALL_DATA, 0));

    fault->free_bytes = reserve_bytes * roll(storm, 0, 2) / 2;
    fault->free_bytes += roll(storm, 1, 100000);
}

static void add_fast_disks(struct storm *storm)
{
    struct sim_cluster_words *cluster = &scenario_of(storm)->cluster;

    cluster->owns = dfs_realloc_array(cluster->owns, cluster->owns_count + 1, sizeof *cluster->owns);
    struct sim_own *own = &cluster->owns[cluster->owns_count++];

    *own = (struct sim_own){.fast = true};
    for (int64_t i = roll(storm, 0, 2); i >= 0; i--)
        add_host(&own->hosts, HOST(DATA, i * cluster->servers_per_host % cluster->data));
    label(storm, moment(storm), DFS_LABEL_FAST);
}

void sim_swarm_erasure(struct swarm *swarm)
{
    struct storm *storm = &(struct storm){swarm, DRAW_ERASURE, 0};
    struct sim_cluster_words *cluster = &swarm->scenario->cluster;

    if (cluster->data < DFS_SHARDS || one_in(storm, 2))
        return;
    cluster->bounds.meta_coded_bytes = roll(storm, 1, 3000);
    cluster->settings.erasure_after_ns = S(roll(storm, 0, 2));
    if (cluster->bounds.data_peers_out != 0)
        raise_to(&cluster->bounds.data_peers_out, CONNECTIONS_LEAST);
    if (one_in(storm, 10) && cluster->holds.full_ppb == 0)
        enlarge_blocks(storm);
    if (one_in(storm, 6))
        fill_disks(storm);
    if (one_in(storm, 6))
        add_fast_disks(storm);
    label(storm, moment(storm) / 4, DFS_LABEL_CODED);
    if (!swarm->is_scripted && one_in(storm, 2)) {
        sim_storm_machines(storm, "conversion decoder");
        sim_storm_marks(storm, "erasure");
    }
    if (one_in(storm, 2))
        return;
    const int64_t change_ns = swarm->scenario->duration_ns / 4 + moment(storm) * 2 / 3;

    label(storm, change_ns, one_in(storm, 3) ? DFS_LABEL_NONE : DFS_LABEL_REPLICATED);
    if (one_in(storm, 2))
        label(storm, change_ns + MS(roll(storm, 1, 2000)), DFS_LABEL_CODED);
}
