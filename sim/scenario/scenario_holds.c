/* "cluster": {"holds": {...}}: files that are there at time 0. */
#include "sim/scenario/scenario_internal.h"

#include "core/wire/grant.h"
#include "net_sim/prf.h"

#define AT(member) offsetof(struct sim_holds_words, member)

/* Far more than a run can hold, and times the largest file still a number. */
#define FILES_MAX 1000000000

static const struct dfs_conf_key holds_rows[] = {
    {.name = "data",
     .type = DFS_KEY_SIZE,
     .offset = AT(data_bytes),
     SIM_NOT_DRAWN("`files` says it"),
     .help = "Total size of the preloaded files, before replication."},
    {.name = "full",
     .type = DFS_KEY_SHARE,
     .offset = AT(full_ppb),
     SIM_NOT_DRAWN("random scenarios use the key `files` instead, because less data simulates faster"),
     .help = "The fraction of the total disk capacity to fill with preloaded files; an alternative to `data`."},
    {.name = "files",
     .type = DFS_KEY_COUNT,
     .offset = AT(files),
     .max = FILES_MAX,
     SIM_DRAWN(100, 1, 30),
     .help = "The number of preloaded files; an alternative to `data`."},
    {.name = "file",
     .type = DFS_KEY_SIZE,
     .offset = AT(file_bytes),
     .min = 1,
     .default_text = "100MB",
     SIM_DRAWN(100, 1, 40000),
     .help = "Size of each file."},
    {.name = "block",
     .type = DFS_KEY_SIZE,
     .offset = AT(block_bytes),
     SIM_DRAWN(50, 5000, 40000),
     .help = "Block size of the preloaded files (default: as in `config`). The limit is 10MB multiplied by the "
             "cluster's `scale`. Larger blocks simulate faster, but inflate latencies, and time out if one "
             "takes more than about 4 s to transfer."},
};

static const struct dfs_key_synonym holds_synonyms[] = {
    {"size", "file"},   {"file_size", "file"}, {"total", "data"},       {"bytes", "data"}, {"used", "full"},
    {"count", "files"}, {"paths", "files"},    {"block_size", "block"}, {NULL, NULL},
};

/* Copies of blocks that a run holds with some 2 GB of memory. */
#define HOLDS_COPIES_MAX 3000000

/* So many copies run within a minute: the message about too many proposes blocks that make no more. */
#define HOLDS_COPIES_GOOD 300000

/* The first size that it tries. */
#define BLOCK_GOOD_BYTES 100000000

/* Timeouts are not scaled. Blocks that take longer exceed the default ones when transfers share a disk or a link. */
#define BLOCK_SECONDS_MAX 4

static uint64_t at_scale(const struct sim_cluster_words *cluster, int64_t bytes)
{
    const uint64_t scale = (uint64_t)cluster->scale;

    return ((uint64_t)bytes + scale - 1) / scale;
}

/* Of the data servers that are there at time 0. */
static uint64_t capacity_of_all(const struct sim_scenario *scenario)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < (uint32_t)scenario->cluster.data; i++) {
        const struct sim_has has = sim_scenario_has(scenario, 2 + i);

        bytes += has.joins_ns == 0 ? (uint64_t)has.capacity_bytes : 0;
    }
    return bytes;
}

struct sim_holds_plan sim_holds_plan(const struct sim_scenario *scenario)
{
    const struct sim_cluster_words *cluster = &scenario->cluster;
    const struct dfs_settings *settings = &cluster->settings;
    const uint64_t file = at_scale(cluster, cluster->holds.file_bytes);
    uint64_t data = at_scale(cluster, cluster->holds.data_bytes);

    if (data == 0)
        data = (uint64_t)((sim_u128)capacity_of_all(scenario) / (uint64_t)cluster->scale *
                          (uint64_t)cluster->holds.full_ppb / SIM_PPB_ONE / (uint64_t)cluster->replication);
    const uint64_t block = at_scale(cluster, cluster->holds.block_bytes);

    return (struct sim_holds_plan){
        .files = cluster->holds.files > 0 ? (uint64_t)cluster->holds.files : (data + file / 2) / file,
        .file_bytes = file,
        .blocks = block != 0 ? (uint32_t)((file + block - 1) / block)
                             : dfs_blocks_count(file, (uint32_t)at_scale(cluster, settings->block_min_bytes),
                                                (uint32_t)at_scale(cluster, settings->block_max_bytes),
                                                (uint32_t)settings->blocks_spread, 0),
    };
}

/* A `limit` of 0 means unlimited. */
static int64_t slower(int64_t rate, int64_t limit)
{
    return limit > 0 && limit < rate ? limit : rate;
}

int64_t sim_holds_block_max(const struct sim_scenario *scenario)
{
    const struct sim_cluster_words *cluster = &scenario->cluster;
    int64_t rate = DFS_BLOCK_BYTES_MAX * (int64_t)SIM_SCALE_MAX / BLOCK_SECONDS_MAX;

    for (uint32_t i = 0; i < (uint32_t)cluster->data; i++) {
        const struct sim_has has = sim_scenario_has(scenario, 2 + i);

        rate = slower(rate, has.throughput_bytes_per_s);
        rate = slower(rate, has.bandwidth_bytes_per_s > 0 ? has.bandwidth_bytes_per_s
                                                          : scenario->network.bandwidth_bytes_per_s);
    }
    if (cluster->zones > 1)
        rate = slower(rate, cluster->uplink_bytes_per_s / ((cluster->data - 1) / cluster->zones + 1));
    if (cluster->sites > 1)
        rate = slower(rate, scenario->between_sites.bandwidth_bytes_per_s / ((cluster->data - 1) / cluster->sites + 1));
    return rate * BLOCK_SECONDS_MAX > DFS_BLOCK_BYTES_MAX ? rate * BLOCK_SECONDS_MAX : DFS_BLOCK_BYTES_MAX;
}

/* Refuses more copies than a run can hold, and says what to write. */
static enum dfs_status refuse_copies(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                                     const struct sim_scenario *scenario, const struct sim_holds_plan *plan)
{
    const struct sim_cluster_words *cluster = &scenario->cluster;
    const int64_t block_max = sim_holds_block_max(scenario);
    const sim_u128 copies = (sim_u128)plan->files * plan->blocks * (uint64_t)cluster->replication;
    const sim_u128 bytes =
        (sim_u128)plan->files * plan->file_bytes * (uint64_t)cluster->scale * (uint64_t)cluster->replication;
    int64_t block = BLOCK_GOOD_BYTES;
    int64_t scale = cluster->scale;

    while (bytes / (uint64_t)block > HOLDS_COPIES_GOOD && block < block_max)
        block *= 5;
    if (block > block_max)
        block = block_max;
    if (bytes / (uint64_t)block > HOLDS_COPIES_MAX)
        return dfs_key_refuse(reader, node,
                              "creates %llu block replicas, but the limit is %d, and blocks above %s would time out; "
                              "preload less data and extrapolate, or use `dfs-sim risk`",
                              (unsigned long long)copies, HOLDS_COPIES_MAX, dfs_size_text(block).text);
    while (scale * DFS_BLOCK_BYTES_MAX < block)
        scale *= 10;
    const struct dfs_unit_text size = dfs_size_text(block);

    return dfs_key_refuse(reader, node,
                          "creates %llu block replicas, but the limit is %d; to use fewer, larger blocks, set "
                          "\"file\": \"%s\", \"block\": \"%s\" here, and \"scale\": %lld in \"cluster\"",
                          (unsigned long long)copies, HOLDS_COPIES_MAX, size.text, size.text, (long long)scale);
}

enum dfs_status sim_holds_check(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                const struct sim_scenario *scenario)
{
    const struct sim_cluster_words *cluster = &scenario->cluster;
    const struct dfs_json_node *words = dfs_json_get(reader->doc, object, "cluster");
    const struct dfs_json_node *node = words != NULL ? dfs_json_get(reader->doc, words, "holds") : NULL;
    const struct sim_holds_words *holds = &cluster->holds;
    const sim_u128 room =
        (sim_u128)capacity_of_all(scenario) * (SIM_PPB_ONE - (uint64_t)cluster->settings.reserve_ppb) / SIM_PPB_ONE;

    if (node == NULL)
        return DFS_OK;
    if ((holds->data_bytes > 0) + (holds->full_ppb > 0) + (holds->files > 0) != 1)
        return dfs_key_refuse(
            reader, node,
            "requires one of \"data\" (such as \"10TB\"), \"full\" (such as 0.85) or \"files\" (such as 500)");
    if (holds->block_bytes > DFS_BLOCK_BYTES_MAX * cluster->scale)
        return dfs_key_refuse(reader, node,
                              "the block size (\"block\") must not exceed 10MB multiplied by the cluster's \"scale\"");
    if (holds->file_bytes / cluster->scale / DFS_BLOCKS_PER_FILE_MAX >= DFS_BLOCK_BYTES_MAX)
        return dfs_key_refuse(reader, node, "the file size (\"file\") is too large");
    const struct sim_holds_plan plan = sim_holds_plan(scenario);
    const sim_u128 copies = (sim_u128)plan.files * plan.blocks * (uint64_t)cluster->replication;

    if (plan.files == 0)
        return dfs_key_refuse(reader, node, "the total size to preload is less than the size of one file (\"file\")");
    if (copies > HOLDS_COPIES_MAX && !((const struct sim_reading *)reader->draw_context)->is_sampled)
        return refuse_copies(reader, node, scenario, &plan);
    if ((sim_u128)plan.files * plan.file_bytes * (uint64_t)cluster->replication * (uint64_t)cluster->scale > room)
        return dfs_key_refuse(reader, node,
                              "with all replicas, the preloaded data exceeds the disk capacity of the cluster (%llu "
                              "GB after subtracting \"reserve\")",
                              (unsigned long long)(room / 1000000000));
    return DFS_OK;
}

const struct dfs_keytable sim_holds_table = {
    .name = "holds", SIM_ROWS(holds_rows), .help = "Files that are preloaded at time 0.", .synonyms = holds_synonyms};
