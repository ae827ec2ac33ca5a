#include "sim/swarm/swarm_erasure.h"

#include "core/base/mem.h"
#include "core/wire/message.h"

#define ERASURE_PERCENT 14
#define LARGE_BLOCKS_PERCENT 12
#define CHANGE_PERCENT 45
#define FULL_DISKS_PERCENT 20
#define FAST_DISKS_PERCENT 20
#define DRAIN_PERCENT 20

/* A rebuild needs one connection to its target, and others for the shards. */
#define CONNECTIONS_LEAST 4

/* Numbers within DRAW_ERASURE. */
enum {
    WANTED,
    SHAPE,
    AFTER,
    LABEL_AT,
    LARGE,
    BLOCK,
    SMALL,
    CHANGE,
    CHANGE_AT,
    CHANGE_TO,
    AGAIN,
    AGAIN_AT,
    FULL,
    FULL_AT,
    HALVES,
    FREE,
    FAST,
    FAST_COUNT,
    FAST_AT,
    DRAIN,
    DRAIN_AT,
    DRAIN_FOR,
    DRAINED
};

/* The first is the cluster that most people run. */
static const struct {
    int64_t hosts;
    int64_t disks; /* of each */
    int64_t zones;
} shapes[] = {{3, 2, 1}, {3, 2, 1}, {3, 3, 1}, {3, 3, 3}, {4, 2, 1},
              {4, 2, 4}, {6, 1, 1}, {7, 1, 1}, {8, 1, 3}, {9, 1, 1}};

static void label(struct swarm *swarm, int64_t at_ns, enum dfs_label value)
{
    sim_swarm_fault(swarm, SIM_FAULT_STORAGE, at_ns, 0)->label = (int)value;
}

static void shape_cluster(struct swarm *swarm)
{
    struct sim_cluster_words *cluster = &swarm->scenario->cluster;
    const int64_t shape = between(swarm, DRAW_ERASURE, SHAPE, 0, COUNT_OF(shapes) - 1);

    cluster->servers_per_host = shapes[shape].disks;
    cluster->data = shapes[shape].hosts * shapes[shape].disks;
    cluster->zones = shapes[shape].zones;
    cluster->sites = 1;
    cluster->colocated = false;
    swarm->scenario->between_sites = (struct sim_network){.loss_seen = false};
    swarm->data = (uint32_t)cluster->data;
    swarm->width = DFS_SHARDS;
}

/* Shards of several chunks need blocks of over 256 KB. */
static void enlarge_blocks(struct swarm *swarm)
{
    struct dfs_settings *settings = &swarm->scenario->cluster.settings;
    struct sim_work *mix = &swarm->scenario->works[0];

    settings->block_min_bytes = settings->block_max_bytes = 1000 * between(swarm, DRAW_ERASURE, BLOCK, 70, 600);
    raise_to(&settings->frame_bytes, DFS_CHUNK_BYTES);
    mix->size.high = settings->block_max_bytes;
    mix->rate_millionths = 500000;
}

/* Writes stop at the reserve, most shards at half of it, and those beside a replica at its end. */
static void fill_disks(struct swarm *swarm)
{
    struct sim_cluster_words *cluster = &swarm->scenario->cluster;
    const int64_t reserve_bytes = cluster->capacity_bytes / 1000 * (cluster->settings.reserve_ppb / 1000000);
    struct sim_fault *fault =
        sim_swarm_fault(swarm, SIM_FAULT_DISK_FULL, MS(between(swarm, DRAW_ERASURE, FULL_AT, 500, 6000)), S(12));

    fault->free_bytes =
        reserve_bytes * between(swarm, DRAW_ERASURE, HALVES, 0, 2) / 2 + between(swarm, DRAW_ERASURE, FREE, 1, 100000);
    sim_host_refs_add(&fault->hosts, SIM_HOST_ALL_DATA, 0);
}

/* It is cancelled, because some of these clusters have no other place for the shards. */
static void drain(struct swarm *swarm)
{
    struct sim_fault *fault =
        sim_swarm_fault(swarm, SIM_FAULT_DRAIN, MS(between(swarm, DRAW_ERASURE, DRAIN_AT, 1000, 9000)),
                        MS(between(swarm, DRAW_ERASURE, DRAIN_FOR, 500, 9000)));

    swarm->needs_auth = true;
    sim_host_refs_add(&fault->hosts, SIM_HOST_DATA,
                      (uint32_t)between(swarm, DRAW_ERASURE, DRAINED, 0, swarm->data - 1));
}

bool sim_swarm_can_rebuild(const struct swarm *swarm)
{
    const bool is_full = !chance(swarm, DRAW_ERASURE, LARGE, LARGE_BLOCKS_PERCENT) &&
                         chance(swarm, DRAW_ERASURE, FULL, FULL_DISKS_PERCENT);

    return !swarm->has_shards || (swarm->data - swarm->gone >= DFS_SHARDS && !is_full);
}

void sim_swarm_fast_disks(struct swarm *swarm)
{
    struct sim_cluster_words *cluster = &swarm->scenario->cluster;
    const int64_t count = between(swarm, DRAW_ERASURE, FAST_COUNT, 1, 3);

    if (!swarm->has_shards || cluster->data < DFS_SHARDS || !chance(swarm, DRAW_ERASURE, FAST, FAST_DISKS_PERCENT))
        return;
    cluster->owns = dfs_realloc_array(cluster->owns, cluster->owns_count + 1, sizeof *cluster->owns);
    struct sim_own *own = &cluster->owns[cluster->owns_count++];

    *own = (struct sim_own){.fast = true};
    for (uint32_t i = 0; i < count; i++)
        sim_host_refs_add(&own->hosts, SIM_HOST_DATA, i * (uint32_t)cluster->servers_per_host);
    label(swarm, MS(between(swarm, DRAW_ERASURE, FAST_AT, 1000, 15000)), DFS_LABEL_FAST);
}

void sim_swarm_erasure(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;
    struct sim_cluster_words *cluster = &scenario->cluster;

    if (!chance(swarm, DRAW_ERASURE, WANTED, ERASURE_PERCENT))
        return;
    shape_cluster(swarm);
    swarm->has_shards = true;
    cluster->bounds.meta_coded_bytes = between(swarm, DRAW_ERASURE, SMALL, 1, 3000);
    cluster->settings.erasure_after_ns = S(between(swarm, DRAW_ERASURE, AFTER, 0, 2));
    /* The models of these steps predict replicas. */
    scenario->admin.commands = scenario->admin.quotas = scenario->admin.lifecycle = scenario->admin.lifecycle_acls = 0;
    if (chance(swarm, DRAW_ERASURE, LARGE, LARGE_BLOCKS_PERCENT))
        enlarge_blocks(swarm);
    else if (chance(swarm, DRAW_ERASURE, FULL, FULL_DISKS_PERCENT))
        fill_disks(swarm);
    else if (chance(swarm, DRAW_ERASURE, DRAIN, DRAIN_PERCENT))
        drain(swarm);
    if (cluster->bounds.data_peers_out != 0)
        raise_to(&cluster->bounds.data_peers_out, CONNECTIONS_LEAST);
    label(swarm, MS(between(swarm, DRAW_ERASURE, LABEL_AT, 500, 4000)), DFS_LABEL_CODED);
    if (!chance(swarm, DRAW_ERASURE, CHANGE, CHANGE_PERCENT))
        return;
    const int64_t change_ns = MS(between(swarm, DRAW_ERASURE, CHANGE_AT, 4100, 17000));

    label(swarm, change_ns, chance(swarm, DRAW_ERASURE, CHANGE_TO, 70) ? DFS_LABEL_REPLICATED : DFS_LABEL_NONE);
    if (chance(swarm, DRAW_ERASURE, AGAIN, 50))
        label(swarm, change_ns + MS(between(swarm, DRAW_ERASURE, AGAIN_AT, 1, 2000)), DFS_LABEL_CODED);
}
