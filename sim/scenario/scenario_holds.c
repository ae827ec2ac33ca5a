/* "cluster": {"holds": {...}}: files that are there at time 0. */
#include "sim/scenario/scenario_internal.h"

#include "core/base/minmax.h"
#include "core/base/list.h"
#include "core/wire/grant.h"
#include "net_sim/prf.h"
#include "sim/scenario/held_store.h"

#define AT(member) offsetof(struct sim_holds_words, member)

/* Far more than a run can hold, and times the largest file still a number. */
#define FILES_MAX 1000000000

#define GROUP_ROW(word, key_type, key_flags, member, low, high, what) \
    {.name = (word), \
     .type = (key_type), \
     .flags = (key_flags), \
     .offset = offsetof(struct sim_holds_group, member), \
     .min = (low), \
     .max = (high), \
     SIM_NOT_DRAWN("it describes a real cluster"), \
     .help = (what)}

static const struct dfs_conf_key group_rows[] = {
    GROUP_ROW("files", DFS_KEY_COUNT, DFS_KEY_REQUIRED, files, 1, FILES_MAX, "The number of files in this group."),
    GROUP_ROW("file", DFS_KEY_SIZE, DFS_KEY_REQUIRED, file_bytes, 1, 0, "Size of each file."),
    GROUP_ROW("block", DFS_KEY_SIZE, 0, block_bytes, 0, 0, "Block size of these files (default: as in `config`)."),
    GROUP_ROW("replication", DFS_KEY_COUNT, 0, replication, 1, DFS_REPLICAS_MAX,
              "Number of replicas of these files (default: the cluster's)."),
    GROUP_ROW("coded", DFS_KEY_FLAG, 0, coded, 0, 0, "These files are erasure-coded, and have no replicas."),
};
const struct dfs_keytable sim_holds_group_table = {
    .name = "group", SIM_ROWS(group_rows), .help = "Preloaded files of one size and replication."};
static const struct dfs_conf_key group_item = {
    .name = "group", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .table = &sim_holds_group_table};

static void *grow_group(struct dfs_key_reader *reader, void *field, size_t index)
{
    struct sim_holds_words *holds = dfs_container_of(field, struct sim_holds_words, groups);

    (void)reader;
    if (index >= SIM_HOLDS_GROUPS_MAX)
        return NULL;
    holds->groups_count = index + 1;
    holds->groups[index] = (struct sim_holds_group){.files = 0};
    return &holds->groups[index];
}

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
    {.name = "groups",
     .type = DFS_KEY_LIST,
     .flags = DFS_KEY_FIXED,
     .offset = AT(groups),
     .max = SIM_HOLDS_GROUPS_MAX,
     .items = &group_item,
     .grow = grow_group,
     SIM_NOT_DRAWN("it describes a real cluster"),
     .help = "Files of several sizes or replications; an alternative to all other keys."},
    {.name = "store",
     .type = DFS_KEY_TEXT,
     .flags = DFS_KEY_FIXED,
     .offset = AT(store),
     .min = 1,
     .size = SIM_HOLDS_PATH_BYTES,
     SIM_NOT_DRAWN("it names a real directory"),
     .help = "The directory of a stopped `dfs local up` cluster with one metadata server, of this or an earlier "
             "release. The run begins on copies of its disks. It requires `manifest`, and excludes the keys above."},
    {.name = "manifest",
     .type = DFS_KEY_TEXT,
     .flags = DFS_KEY_FIXED,
     .offset = AT(manifest),
     .min = 1,
     .size = SIM_HOLDS_PATH_BYTES,
     SIM_NOT_DRAWN("it names a real file"),
     .help = "A JSON file that lists the files of `store` as objects with `path`, `sha256` and optionally `version`. "
             "All are read back and compared at the end."},
    {.name = "crashes",
     .type = DFS_KEY_COUNT,
     .offset = AT(crashes),
     .max = 100,
     .default_text = "3",
     SIM_NOT_DRAWN("it belongs to `store`"),
     .help = "The most crashes and power failures that interrupt the first start of each metadata or data server on "
             "`store`. The seed chooses their moments."},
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

size_t sim_holds_plans(const struct sim_scenario *scenario)
{
    const struct sim_holds_words *holds = &scenario->cluster.holds;

    return holds->data_bytes > 0 || holds->full_ppb > 0 || holds->files > 0 ? 1 : holds->groups_count;
}

static struct sim_holds_group group_at(const struct sim_holds_words *holds, size_t index)
{
    if (holds->groups_count > 0)
        return holds->groups[index];
    return (struct sim_holds_group){
        .files = holds->files, .file_bytes = holds->file_bytes, .block_bytes = holds->block_bytes};
}

struct sim_holds_plan sim_holds_plan(const struct sim_scenario *scenario, size_t index)
{
    const struct sim_cluster_words *cluster = &scenario->cluster;
    const struct dfs_settings *settings = &cluster->settings;
    const struct sim_holds_group group = group_at(&cluster->holds, index);
    const uint64_t file = at_scale(cluster, group.file_bytes);
    uint64_t data = at_scale(cluster, cluster->holds.data_bytes);

    if (cluster->holds.full_ppb > 0)
        data = (uint64_t)((sim_u128)capacity_of_all(scenario) / (uint64_t)cluster->scale *
                          (uint64_t)cluster->holds.full_ppb / SIM_PPB_ONE / (uint64_t)cluster->replication);
    const uint64_t block = at_scale(cluster, group.block_bytes);
    /* The leader does not spread a file so far that its blocks are too small for erasure coding. */
    const int64_t spread_bytes =
        (int64_t)dfs_min(dfs_max((uint64_t)cluster->bounds.meta_coded_bytes, (uint64_t)settings->block_min_bytes),
                         (uint64_t)settings->block_max_bytes);

    return (struct sim_holds_plan){
        .files = group.files > 0 ? (uint64_t)group.files : (data + file / 2) / file,
        .file_bytes = file,
        .blocks = block != 0 ? (uint32_t)((file + block - 1) / block)
                             : dfs_blocks_count(file, (uint32_t)at_scale(cluster, spread_bytes),
                                                (uint32_t)at_scale(cluster, settings->block_max_bytes),
                                                (uint32_t)settings->blocks_spread, 0),
        .replication = (uint32_t)(group.replication > 0 ? group.replication : cluster->replication),
        .is_coded = group.coded,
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
                                     const struct sim_scenario *scenario, sim_u128 copies, sim_u128 bytes)
{
    const struct sim_cluster_words *cluster = &scenario->cluster;
    const int64_t block_max = sim_holds_block_max(scenario);
    int64_t block = BLOCK_GOOD_BYTES;
    int64_t scale = cluster->scale;

    if (cluster->holds.groups_count > 0)
        return dfs_key_refuse(reader, node,
                              "creates %llu block replicas, but the limit of a run is %d; preload fewer files, or use "
                              "`dfs-sim drill` or `dfs-sim risk`, which accept any amount",
                              (unsigned long long)copies, HOLDS_COPIES_MAX);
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

/* The key with which the scenario would use the files of the store, or need a model of them; NULL: none. */
static const char *key_against_store(struct dfs_key_reader *reader, const struct dfs_json_node *object)
{
    static const char *const keys[] = {"operator", "script", "s3", "trees", "mirror"};

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        if (dfs_json_get(reader->doc, object, keys[i]) != NULL)
            return keys[i];
    }
    return NULL;
}

static enum dfs_status check_store(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                   const struct dfs_json_node *node, const struct sim_scenario *scenario)
{
    const struct sim_cluster_words *cluster = &scenario->cluster;
    const size_t own_keys = dfs_json_get(reader->doc, node, "crashes") != NULL ? 3 : 2;
    const char *other_key = key_against_store(reader, object);
    struct sim_held_store store;
    struct dfs_why why;

    if (cluster->holds.store[0] == '\0' || cluster->holds.manifest[0] == '\0' ||
        json_object_size(node->value) > own_keys)
        return dfs_key_refuse(reader, node,
                              "a store requires \"store\" and \"manifest\", and allows only \"crashes\" beside them");
    if (other_key != NULL)
        return dfs_key_refuse(reader, node, "\"store\" cannot be combined with \"%s\"; remove one of them", other_key);
    const bool is_read = sim_held_store_read(&cluster->holds, &store, &why);
    const uint32_t data = sim_held_store_count(&store, DFS_ROLE_DATA);
    const bool is_single =
        sim_held_store_count(&store, DFS_ROLE_META) == 1 && sim_held_store_count(&store, DFS_ROLE_AUTH) == 1;

    sim_held_store_close(&store);
    if (!is_read)
        return dfs_key_refuse(reader, node, "%s", why.text);
    if (!is_single)
        return dfs_key_refuse(
            reader, node,
            "a journal in etcd cannot be loaded; use a store with one metadata server and one auth server");
    if (cluster->data != data || cluster->metadata > 1 || cluster->auth > 1 || cluster->scale > 1)
        return dfs_key_refuse(
            reader, node,
            "the cluster must be like the store; set \"data\": %u, and remove \"metadata\", \"auth\" and \"scale\"",
            data);
    return DFS_OK;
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
    sim_u128 copies = 0;
    sim_u128 bytes = 0;

    if (node == NULL)
        return DFS_OK;
    if (holds->store[0] != '\0' || holds->manifest[0] != '\0' || dfs_json_get(reader->doc, node, "crashes") != NULL)
        return check_store(reader, object, node, scenario);
    if ((holds->data_bytes > 0) + (holds->full_ppb > 0) + (holds->files > 0) + (holds->groups_count > 0) != 1)
        return dfs_key_refuse(reader, node,
                              "requires one of \"data\" (such as \"10TB\"), \"full\" (such as 0.85) or \"files\" "
                              "(such as 500), or a list of \"groups\"");
    if (holds->groups_count > 0 && json_object_size(node->value) > 1)
        return dfs_key_refuse(reader, node, "\"groups\" allows no other key; set the sizes in each group");
    for (size_t i = 0; i < sim_holds_plans(scenario); i++) {
        const struct sim_holds_group group = group_at(holds, i);

        if (group.block_bytes > DFS_BLOCK_BYTES_MAX * cluster->scale)
            return dfs_key_refuse(
                reader, node, "the block size (\"block\") must not exceed 10MB multiplied by the cluster's \"scale\"");
        if (group.file_bytes / cluster->scale / DFS_BLOCKS_PER_FILE_MAX >= DFS_BLOCK_BYTES_MAX)
            return dfs_key_refuse(reader, node, "the file size (\"file\") is too large");
        const struct sim_holds_plan plan = sim_holds_plan(scenario, i);

        if (plan.files == 0)
            return dfs_key_refuse(reader, node,
                                  "the total size to preload is less than the size of one file (\"file\")");
        if (plan.is_coded && (cluster->data < DFS_SHARDS || plan.replication < 2 || plan.replication > 3))
            return dfs_key_refuse(reader, node, "coded files need six data servers, and a replication of 2 or 3");
        const sim_u128 data_bytes = (sim_u128)plan.files * plan.file_bytes * (uint64_t)cluster->scale;

        copies += (sim_u128)plan.files * plan.blocks * (plan.is_coded ? DFS_SHARDS : plan.replication);
        bytes += plan.is_coded ? data_bytes * DFS_SHARDS / DFS_SHARDS_NEEDED : data_bytes * plan.replication;
    }
    if (copies > HOLDS_COPIES_MAX && !((const struct sim_reading *)reader->draw_context)->is_sampled)
        return refuse_copies(reader, node, scenario, copies, bytes);
    if (bytes > room)
        return dfs_key_refuse(reader, node,
                              "with all replicas, the preloaded data exceeds the disk capacity of the cluster (%llu "
                              "%s after subtracting \"reserve\")",
                              (unsigned long long)(room / (room < 1000000000 ? 1000000 : 1000000000)),
                              room < 1000000000 ? "MB" : "GB");
    return DFS_OK;
}

const struct dfs_keytable sim_holds_table = {
    .name = "holds", SIM_ROWS(holds_rows), .help = "Files that are preloaded at time 0.", .synonyms = holds_synonyms};
