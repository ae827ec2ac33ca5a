#include "sim/risk/sample.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/conf/units.h"
#include "core/data/store/block_file.h"
#include "sim/scenario/scale.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

/* Each arc of the placement ring is one set of servers. The sample must have blocks on nearly all of them. */
#define BLOCKS_PER_ARC 16
#define BLOCKS_LEAST 4000

/* Even a rare replication must appear on every server, and one with few blocks but many bytes must fill them evenly. */
#define LEVEL_BLOCKS_PER_SERVER 16
#define LEVEL_SHARE_BY_BYTES 0.1

#define SIMULATED_BLOCK_BYTES 1000

/* Simulating heartbeats for hours would cost time and show nothing. The simulated part of repair_grace must still
 * outlast the detection of further failures. */
#define GRACE_MAX_NS (10 * (int64_t)DFS_SECONDS)
#define GRACE_MAX_INTERVALS 10

/* A lower repair_bandwidth would be rounded when it is scaled, and the simulation would only wait. */
#define BLOCK_SECONDS_MAX 10

static uint64_t blocks_needed(const struct sim_cluster_words *cluster)
{
    const uint64_t blocks = BLOCKS_PER_ARC * (uint64_t)cluster->data * (uint64_t)cluster->settings.ring_weight_unit;

    return blocks < BLOCKS_LEAST ? BLOCKS_LEAST : blocks;
}

static int64_t shrunk(int64_t bytes, double factor)
{
    return (int64_t)fmin((double)bytes / factor, (double)(INT64_MAX / 2));
}

/* What a block takes of a simulated disk, at full scale. */
static int64_t charge_of(int64_t block_bytes, int64_t scale)
{
    const uint32_t scaled = (uint32_t)sim_scaled(block_bytes, scale);
    const uint32_t unit = sim_disk_unit_bytes((uint32_t)scale);

    return (int64_t)((scaled + data_footer_bytes(scaled) + unit - 1) / unit * unit) * scale;
}

/* The length of one replica or shard, at full scale. */
static int64_t part_bytes(const struct sim_holds_group *group, int64_t scale)
{
    return group->coded ? scale * dfs_shard_bytes((uint32_t)sim_scaled(group->block_bytes, scale)) : group->block_bytes;
}

/*
 * A full disk is left with half a block of free space. The leader keeps offering blocks to a disk that lacks space only
 * for their footer, and that is far more likely with a sample's tiny blocks than with real ones.
 */
static int64_t with_half_a_block(const struct sim_cluster_words *cluster, int64_t capacity_bytes)
{
    const double usable = 1 - (double)cluster->settings.reserve_ppb / (double)DFS_SHARE_ONE;
    const struct sim_holds_group *most = &cluster->holds.groups[0];

    for (size_t i = 1; i < cluster->holds.groups_count; i++)
        most = cluster->holds.groups[i].files > most->files ? &cluster->holds.groups[i] : most;
    const double charge = (double)charge_of(part_bytes(most, cluster->scale), cluster->scale);

    return (int64_t)((floor((double)capacity_bytes * usable / charge) * charge +
                      (double)part_bytes(most, cluster->scale) / 2) /
                     usable);
}

/* The entries that it adds override all others. A disk keeps its free space for blocks, but "other" is gone. */
static void shrink_disks(struct sim_scenario *scenario, double factor)
{
    struct sim_cluster_words *cluster = &scenario->cluster;
    const size_t count = (size_t)cluster->data;
    struct sim_own *added = dfs_alloc_zero_array(count, sizeof *added);

    for (uint32_t i = 0; i < count; i++) {
        sim_host_refs_add(&added[i].hosts, SIM_HOST_DATA, i);
        added[i].capacity_seen = true;
        added[i].capacity_bytes =
            with_half_a_block(cluster, shrunk(sim_scenario_has(scenario, 2 + i).capacity_bytes, factor));
    }
    for (size_t i = 0; i < cluster->owns_count; i++) {
        cluster->owns[i].stored_bytes = shrunk(cluster->owns[i].stored_bytes, factor);
        cluster->owns[i].other_bytes = 0;
    }
    cluster->owns = dfs_realloc_array(cluster->owns, cluster->owns_count + count, sizeof *cluster->owns);
    memcpy(cluster->owns + cluster->owns_count, added, count * sizeof *added);
    cluster->owns_count += count;
    dfs_free(added);
}

static void count_levels(const struct sim_scenario *scenario, struct sim_sample *sample)
{
    for (size_t i = 0; i < sim_holds_plans(scenario); i++) {
        const struct sim_holds_plan plan = sim_holds_plan(scenario, i);
        const uint64_t bytes = plan.files * plan.file_bytes * (uint64_t)scenario->cluster.scale;

        struct sim_sample_level *level = &sample->levels[plan.is_coded ? SIM_LEVEL_CODED : plan.replication];

        level->data_bytes += (double)bytes;
        level->real_blocks += plan.files * plan.blocks;
        sample->data_bytes += bytes;
        sample->real_blocks += plan.files * plan.blocks;
    }
}

/* Divides about `wanted` blocks among the levels. Returns the number of replicas. */
static uint64_t divide_blocks(struct sim_sample *sample, uint64_t wanted, uint64_t servers)
{
    uint64_t replicas = 0;

    sample->stretch = fmax(1, (double)sample->real_blocks / (double)wanted);
    for (uint32_t i = 0; i <= DFS_REPLICAS_MAX; i++) {
        struct sim_sample_level *level = &sample->levels[i];
        const double by_bytes = LEVEL_SHARE_BY_BYTES * (double)wanted * level->data_bytes / (double)sample->data_bytes;
        const uint64_t least = dfs_min(dfs_max(dfs_min(LEVEL_BLOCKS_PER_SERVER * servers, wanted), (uint64_t)by_bytes),
                                       level->real_blocks);

        level->blocks = dfs_max((uint64_t)llround((double)level->real_blocks / sample->stretch), least);
        sample->blocks += level->blocks;
        replicas += level->blocks * sim_level_servers(i);
    }
    return replicas;
}

/* A level with more than its share of the blocks gets smaller ones. */
static int64_t block_bytes_of(const struct sim_sample *sample, const struct sim_sample_level *level)
{
    return level->blocks == 0 ? 0 : llround(fmax(1, level->data_bytes / sample->stretch / (double)level->blocks));
}

/* Returns how many times smaller than the real replicas those of the sample are in total, with the overhead that tiny
 * block files have on a simulated disk. */
static double hold_blocks(const struct sim_sample *sample, struct sim_holds_words *ret_holds, int64_t *ret_scale)
{
    uint64_t largest = SIMULATED_BLOCK_BYTES;
    double real_bytes = 0;
    double charged_bytes = 0;

    for (uint32_t i = 0; i <= DFS_REPLICAS_MAX; i++)
        largest = dfs_max(largest, (uint64_t)block_bytes_of(sample, &sample->levels[i]));
    /* Shards are to be as long as replicas otherwise are, or their trailers would distort the times. */
    const uint64_t simulated_bytes =
        (uint64_t)SIMULATED_BLOCK_BYTES * (sample->levels[SIM_LEVEL_CODED].blocks > 0 ? DFS_SHARDS_NEEDED : 1);
    const int64_t scale = (int64_t)dfs_max(1, dfs_min(largest / simulated_bytes, SIM_SCALE_MAX));

    *ret_scale = scale;
    *ret_holds = (struct sim_holds_words){.groups_count = 0};
    for (uint32_t i = 0; i <= DFS_REPLICAS_MAX; i++) {
        const struct sim_sample_level *level = &sample->levels[i];
        const int64_t bytes = block_bytes_of(sample, level);

        if (level->blocks == 0)
            continue;
        ret_holds->groups[ret_holds->groups_count++] =
            (struct sim_holds_group){.files = (int64_t)level->blocks,
                                     .file_bytes = bytes,
                                     .block_bytes = bytes,
                                     .replication = i == SIM_LEVEL_CODED ? DFS_SHARDS_PARITY + 1 : i,
                                     .coded = i == SIM_LEVEL_CODED};
        real_bytes += level->data_bytes * sim_level_servers(i) * sim_level_share(i);
        charged_bytes += (double)level->blocks *
                         (double)charge_of(part_bytes(&ret_holds->groups[ret_holds->groups_count - 1], scale), scale) *
                         sim_level_servers(i);
    }
    return real_bytes / charged_bytes;
}

/* Returns the seconds that were cut off. */
static double cut_grace(struct dfs_settings *settings)
{
    const int64_t intervals_ns = GRACE_MAX_INTERVALS * settings->heartbeat_interval_ns;
    const int64_t cut_ns = settings->repair_grace_ns - (intervals_ns > GRACE_MAX_NS ? intervals_ns : GRACE_MAX_NS);

    if (cut_ns <= 0)
        return 0;
    settings->repair_grace_ns -= cut_ns;
    return (double)cut_ns / 1e9;
}

/* Returns the factor by which repair_bandwidth was raised. */
static double raise_bandwidth(struct sim_cluster_words *cluster)
{
    int64_t *bandwidth = &cluster->settings.repair_bandwidth_bytes_per_s;
    const int64_t least = cluster->scale * (SIMULATED_BLOCK_BYTES / BLOCK_SECONDS_MAX);
    const int64_t real = *bandwidth;

    if (real == 0 || real >= least)
        return 1;
    *bandwidth = least;
    return (double)least / (double)real;
}

static bool servers_are_valid(const struct sim_scenario *scenario, struct dfs_why *ret_why)
{
    for (uint32_t i = 0; i < (uint32_t)scenario->cluster.data; i++) {
        const struct sim_has has = sim_scenario_has(scenario, 2 + i);

        if (has.joins_ns > 0) {
            dfs_why_set(ret_why, "all data servers must be present from the start; remove \"joins\" from \"hosts\"");
            return false;
        }
        if (has.other_bytes > has.disk_bytes || has.stored_bytes > has.disk_bytes - has.other_bytes) {
            dfs_why_set(ret_why, "d%u: \"stored\" and \"other\" together exceed its \"capacity\" of %s", i + 1,
                        dfs_size_text(has.disk_bytes).text);
            return false;
        }
    }
    return true;
}

static bool levels_are_valid(const struct sim_scenario *scenario, const struct sim_sample *sample,
                             struct dfs_why *ret_why)
{
    if (sample->real_blocks == 0) {
        dfs_why_set(ret_why, "the cluster stores no data; to fill half of it, add \"holds\": {\"full\": 0.5, \"file\": "
                             "\"10MB\"} to \"cluster\"");
        return false;
    }
    for (int64_t replicas = DFS_REPLICAS_MAX; replicas > scenario->cluster.data; replicas--) {
        if (sample->levels[replicas].real_blocks > 0) {
            dfs_why_set(ret_why, "too few data servers: some files need %d replicas, but \"data\" is %d", (int)replicas,
                        (int)scenario->cluster.data);
            return false;
        }
    }
    return true;
}

bool sim_sample_make(struct sim_scenario *scenario, uint64_t blocks, struct sim_sample *ret_sample,
                     struct dfs_why *ret_why)
{
    struct sim_cluster_words *cluster = &scenario->cluster;
    struct sim_sample sample = {.blocks = 0};

    count_levels(scenario, &sample);
    if (!servers_are_valid(scenario, ret_why) || !levels_are_valid(scenario, &sample, ret_why))
        return false;
    const uint64_t replicas =
        divide_blocks(&sample, blocks != 0 ? blocks : blocks_needed(cluster), (uint64_t)cluster->data);

    if (replicas > SIM_SAMPLE_REPLICAS_MAX) {
        dfs_why_set(ret_why,
                    "the cluster is too large: its sample needs %" PRIu64 " blocks, and the limit is %" PRIu64
                    "; you can set a smaller --sample, but the result will underestimate the risk",
                    sample.blocks, SIM_SAMPLE_REPLICAS_MAX * sample.blocks / replicas);
        return false;
    }
    shrink_disks(scenario, hold_blocks(&sample, &cluster->holds, &cluster->scale));
    sample.time_stretch = sample.stretch * raise_bandwidth(cluster);
    sample.grace_cut_s = cut_grace(&cluster->settings);
    /* A drill decides from the real layout whether etcd stops, and the estimate of the risk is about disks alone. */
    cluster->journal = (struct sim_journal_words){
        .external = true, .quota_bytes = cluster->journal.quota_bytes, .compaction = cluster->journal.compaction};
    scenario->works_count = 0;
    scenario->faults_count = 0;
    scenario->expects_count = 0;
    *ret_sample = sample;
    return true;
}
