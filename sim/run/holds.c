#include "sim/run/holds.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/nodes/placement.h"
#include "core/meta/persist/settings.h"
#include "core/meta/state/namespace.h"
#include "core/wire/grant.h"
#include "sim/history/history.h"
#include "sim/replicas/copies.h"
#include "sim/run/held_store.h"
#include "sim/world/block_image.h"
#include "sim/model/content.h"
#include "sim/world/journal_image.h"
#include "sim/world/listen.h"
#include "sim/replicas/shards.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

/* Different contents of files: a block in the wrong file is noticed, most often. */
#define CONTENTS 4

/* How far a server may be ahead of its share. With less, the same few servers would always be chosen together. */
#define SHARE_SLACK_BLOCKS 4

/* All files are in this directory. */
#define FOLDER_NAME "mix"
#define FOLDER_NUMBER META_FOLDERS_FIRST

/* The formats of the journal that the previous release wrote, by the features that it had. */
enum { FORMAT_OF_NO_FEATURES = 5, FORMAT_OF_DEFAULT_FEATURES = 7, FORMAT_OF_ALL_FEATURES = 8 };

struct build {
    struct sim_run *run;
    struct sim_holds_plan plan;
    uint64_t mark; /* of the epoch that drew the files' ids */
    struct dfs_keyring ring;
    uint64_t *free_bytes;  /* of each data server, without the reserve */
    uint64_t needed_bytes; /* by the block that is being placed */
    /* With "stored": each data server's share of all replicas, and its bytes so far. Otherwise NULL. */
    double *shares;
    double *placed_bytes;
    double all_placed_bytes;
    struct sim_image *image;
    uint8_t *bytes; /* a block file */
    struct sim_held_block *blocks;
};

static struct dfs_id file_id(const struct sim_run *run, uint64_t mark, uint64_t number)
{
    struct dfs_id id;

    for (unsigned i = 0; i < 2; i++) {
        const uint64_t word = htobe64(sim_world_identity(run->world, "held-file", 2 * number + i));

        memcpy(id.bytes + 8 * (size_t)i, &word, sizeof word);
    }
    dfs_id_make_random(&id);
    meta_epochs_sign_file(mark, &id);
    return id;
}

static uint64_t mark_of(const struct sim_run *run)
{
    return sim_world_identity(run->world, "held-epoch", 0) | 1;
}

static uint64_t content_of(const struct sim_run *run, uint64_t number)
{
    return sim_world_identity(run->world, "held-content", number % CONTENTS);
}

static const char *path_of(uint64_t number, char text[32])
{
    (void)snprintf(text, 32, FOLDER_NAME "/%llu", (unsigned long long)(number - 1));
    return text;
}

/* Placement --------------------------------------------------------------------------------------------------------------- */

static void ring_fill(struct build *build)
{
    const struct sim_cluster *cluster = build->run->cluster;
    const uint64_t ppb = (uint64_t)cluster->options.settings.reserve_ppb;

    dfs_keyring_init(&build->ring, (uint32_t)cluster->options.settings.ring_weight_unit);
    build->free_bytes = dfs_alloc_zero_array(cluster->options.data, sizeof *build->free_bytes);
    for (uint32_t i = 0; i < cluster->options.data; i++) {
        const struct sim_node *node = &cluster->data[i];
        const uint64_t capacity = node->has.disk.capacity_bytes;

        if (node->has.joins_ns > 0)
            continue;
        dfs_keyring_locate(&build->ring, (uint16_t)i,
                           (struct dfs_domain){(uint16_t)node->has.zone, (uint16_t)node->has.first, (uint16_t)i});
        dfs_keyring_add(&build->ring, (uint16_t)i, &node->id, capacity);
        build->free_bytes[i] = capacity - (uint64_t)((sim_u128)capacity * ppb / SIM_PPB_ONE);
    }
}

static bool has_room(void *ctx, uint16_t index)
{
    const struct build *build = ctx;

    return build->free_bytes[index] >= build->needed_bytes;
}

/* Servers without "stored" divide the rest by their capacity. */
static void shares_fill(struct build *build)
{
    const struct sim_scenario *scenario = build->run->scenario;
    const uint32_t count = (uint32_t)scenario->cluster.data;
    double rest = 0;
    double given = 0;
    double capacity = 0;
    bool is_given = false;

    for (size_t i = 0; i < sim_holds_plans(scenario); i++) {
        const struct sim_holds_plan plan = sim_holds_plan(scenario, i);

        rest +=
            (double)plan.files * (double)plan.file_bytes * sim_holds_factor(&plan) * (double)scenario->cluster.scale;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct sim_has has = sim_scenario_has(scenario, 2 + i);

        is_given |= has.stored_bytes >= 0;
        given += has.stored_bytes >= 0 ? (double)has.stored_bytes : 0;
        capacity += has.stored_bytes < 0 && has.joins_ns == 0 ? (double)has.capacity_bytes : 0;
    }
    rest = capacity > 0 && rest > given ? rest - given : 0;
    if (!is_given || given + rest == 0)
        return;
    build->shares = dfs_alloc_zero_array(count, sizeof *build->shares);
    build->placed_bytes = dfs_alloc_zero_array(count, sizeof *build->placed_bytes);
    for (uint32_t i = 0; i < count; i++) {
        const struct sim_has has = sim_scenario_has(scenario, 2 + i);

        if (has.stored_bytes >= 0)
            build->shares[i] = (double)has.stored_bytes / (given + rest);
        else if (rest > 0)
            build->shares[i] = rest * (double)has.capacity_bytes / capacity / (given + rest);
    }
}

static bool is_within_share(void *ctx, uint16_t index)
{
    const struct build *build = ctx;

    return has_room(ctx, index) && build->shares[index] > 0 &&
           build->placed_bytes[index] <
               build->shares[index] * build->all_placed_bytes + SHARE_SLACK_BLOCKS * (double)build->needed_bytes;
}

/* Replaces each holder that is beyond its share, unless that would cost a failure domain. */
static void follow_shares(struct build *build, uint64_t hash, struct sim_held_block *block)
{
    const struct dfs_keyring *ring = &build->ring;

    for (uint32_t i = 0; i < block->holders_count; i++) {
        uint16_t others[DFS_REPLICAS_MAX];
        uint16_t chosen[DFS_REPLICAS_MAX];
        const uint32_t count = block->holders_count - 1;
        const struct dfs_placement_rule rule = {
            .ctx = build, .eligible = is_within_share, .holders = others, .holders_count = count};

        memcpy(others, block->holders, sizeof others);
        others[i] = others[count];
        if (!is_within_share(build, block->holders[i]) && dfs_placement_choose(ring, hash, 1, &rule, chosen) == 1 &&
            dfs_placement_gain(ring, others, count, chosen[0]) >=
                dfs_placement_gain(ring, others, count, block->holders[i]))
            block->holders[i] = chosen[0];
    }
    for (uint32_t i = 0; i < block->holders_count; i++) {
        build->placed_bytes[block->holders[i]] += (double)build->needed_bytes;
        build->all_placed_bytes += (double)build->needed_bytes;
    }
}

/* As the leader does: the zone, and then the host, with the fewest shards. Lower is better. */
static uint64_t shard_cost(struct build *build, const struct sim_held_block *block, uint16_t index)
{
    const struct dfs_domain own = dfs_keyring_domain(&build->ring, index);
    uint64_t in_zone = 0;
    uint64_t on_host = 0;

    if (!has_room(build, index))
        return UINT64_MAX;
    for (uint32_t i = 0; i < block->holders_count; i++) {
        if (block->holders[i] == index)
            return UINT64_MAX;
        in_zone += dfs_keyring_domain(&build->ring, block->holders[i]).zone == own.zone;
        on_host += dfs_keyring_domain(&build->ring, block->holders[i]).host == own.host;
    }
    const bool is_beyond_share = build->shares != NULL && !is_within_share(build, index);
    const uint64_t draw = dfs_placement_hash(&block->id.file, block->id.index, index) & UINT32_MAX;

    return (uint64_t)(on_host >= DFS_SHARDS_PARITY) << 48 | in_zone << 44 | on_host << 40 |
           (uint64_t)is_beyond_share << 32 | draw;
}

/* false: too few data servers have room. */
static bool place_shards(struct build *build, struct sim_held_block *block)
{
    while (block->holders_count < DFS_SHARDS) {
        uint64_t least = UINT64_MAX;

        for (uint16_t index = 0; index < (uint16_t)build->run->cluster->options.data; index++) {
            const uint64_t cost = shard_cost(build, block, index);

            if (cost < least)
                block->holders[block->holders_count] = index;
            least = dfs_min(least, cost);
        }
        if (least == UINT64_MAX)
            return false;
        const uint16_t chosen = block->holders[block->holders_count++];

        build->free_bytes[chosen] -= build->needed_bytes;
        build->all_placed_bytes += (double)build->needed_bytes;
        if (build->shares != NULL)
            build->placed_bytes[chosen] += (double)build->needed_bytes;
    }
    return true;
}

/* false: too few data servers have room. */
static bool place(struct build *build, struct sim_held_block *block)
{
    const struct dfs_placement_rule rule = {.ctx = build, .eligible = has_room};
    const uint64_t hash = dfs_placement_hash(&block->id.file, block->id.index, block->id.generation);

    block->holders_count = dfs_placement_choose(&build->ring, hash, build->plan.replication, &rule, block->holders);
    if (block->holders_count < build->plan.replication)
        return false;
    if (build->shares != NULL)
        follow_shares(build, hash, block);
    for (uint32_t i = 0; i < block->holders_count; i++)
        build->free_bytes[block->holders[i]] -= build->needed_bytes;
    return true;
}

/* Files ------------------------------------------------------------------------------------------------------------------- */

/* Makes the block's file in build->bytes. Returns its size. */
static size_t block_make(struct build *build, struct sim_held_block *block, uint64_t content, uint64_t offset)
{
    sim_content_fill(content, offset, build->bytes, block->length_bytes);
    block->crc32c = sim_block_image_end(&block->id, build->bytes, block->length_bytes);
    return (size_t)block->length_bytes + data_footer_bytes(block->length_bytes);
}

static void block_put(const struct build *build, const struct sim_held_block *block, size_t count)
{
    const struct sim_node *data = build->run->cluster->data;
    char name[DFS_FILE_NAME_BYTES_MAX];

    dfs_block_name(&block->id, name);
    for (uint32_t i = 0; i < block->holders_count; i++) {
        if (i == 0)
            sim_disk_put(data[block->holders[i]].disk, name, build->bytes, count);
        else
            sim_disk_put_copy(data[block->holders[i]].disk, data[block->holders[0]].disk, name);
    }
}

static void shards_put(const struct build *build, const struct sim_held_block *block)
{
    const uint32_t length_bytes = dfs_shard_bytes(block->length_bytes);
    uint8_t *bytes = dfs_alloc((size_t)length_bytes + DATA_FOOTER_BYTES_MAX);
    char name[DFS_FILE_NAME_BYTES_MAX];

    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        const struct dfs_block_id id = dfs_shard_id(&block->id, i);

        (void)sim_block_image_end(&id, bytes, sim_shard_make(&id, build->bytes, block->length_bytes, bytes));
        dfs_block_name(&id, name);
        sim_disk_put(build->run->cluster->data[block->holders[i]].disk, name, bytes,
                     (size_t)length_bytes + data_footer_bytes(length_bytes));
    }
    dfs_free(bytes);
}

/* `count` is the size of the block's file. false: there is no room. */
static bool block_store(struct build *build, struct sim_held_block *block, size_t count)
{
    const uint32_t shard_bytes = dfs_shard_bytes(block->length_bytes);

    block->replication = build->plan.replication;
    block->is_coded = build->plan.is_coded;
    build->needed_bytes = sim_disk_charge(build->run->cluster->data[0].disk,
                                          block->is_coded ? shard_bytes + data_footer_bytes(shard_bytes) : count);
    if (!(block->is_coded ? place_shards(build, block) : place(build, block)))
        return false;
    if (block->is_coded)
        shards_put(build, block);
    else
        block_put(build, block, count);
    return true;
}

/* It is implied, as if the first upload had created it. */
static void folder_record(struct build *build)
{
    const dfs_wall_ns wall = sim_world_options_default().wall;

    sim_image_put(build->image, META_RECORD_FOLDER,
                  &(struct meta_r_folder){.number = FOLDER_NUMBER,
                                          .parent = META_ROOT,
                                          .name = dfs_text_of(FOLDER_NAME),
                                          .mode = META_MODE_FOLDER,
                                          .uid = DFS_NOBODY,
                                          .gid = DFS_NOBODY,
                                          .modified_ns = wall,
                                          .changed_ns = wall,
                                          .newest = FOLDER_NUMBER});
}

static void file_record(struct build *build, uint64_t number, const struct dfs_id *file, uint32_t digest)
{
    const struct dfs_settings *settings = &build->run->cluster->options.settings;
    char path[32];

    DFS_ASSERT(build->plan.blocks > 0);
    const struct meta_r_file_2 record = {
        .file = *file,
        .folder = FOLDER_NUMBER,
        .name = dfs_text_of(path_of(number, path) + strlen(FOLDER_NAME "/")),
        .entry = meta_entry_of(number),
        .mode = META_MODE_FILE,
        .uid = DFS_NOBODY,
        .gid = DFS_NOBODY,
        .modified_ns = sim_world_options_default().wall,
        .current = 1,
        .version = number,
        .serial = number,
        .created_ms = sim_world_options_default().wall / DFS_MILLISECONDS,
        .size_bytes = build->plan.file_bytes,
        .digest = digest,
        .block_size_bytes = (uint32_t)((build->plan.file_bytes + build->plan.blocks - 1) / build->plan.blocks),
        .even = 1,
        .blocks = build->plan.blocks,
        .copies_wanted = (uint8_t)build->plan.replication,
        .ack = (uint8_t)build->run->cluster->meta.config.meta.ack,
        .durability = settings->durability == DFS_SETTING_DURABILITY_ASYNC ? DFS_DURABILITY_ASYNC : DFS_DURABILITY_SYNC,
    };

    sim_image_put(build->image, META_RECORD_FILE_2, &record);
}

static void blocks_record(struct build *build, const struct dfs_id *file)
{
    struct dfs_w_extent extents[META_EXTENTS_PAGE_MAX];
    struct meta_r_blocks record = {.file = *file, .blocks = extents};

    for (uint32_t i = 0; i < build->plan.blocks; i++) {
        const struct sim_held_block *block = &build->blocks[i];

        extents[record.blocks_count++] = (struct dfs_w_extent){
            .generation = block->id.generation, .length_bytes = block->length_bytes, .crc32c = block->crc32c};
        if (record.blocks_count < META_EXTENTS_PAGE_MAX && i + 1 < build->plan.blocks)
            continue;
        sim_image_put(build->image, META_RECORD_BLOCKS, &record);
        record.first = i + 1;
        record.blocks_count = 0;
    }
}

/* false: there is no room for one of its copies. */
static bool file_build(struct build *build, uint64_t number)
{
    const struct dfs_id file = file_id(build->run, build->mark, number);
    const uint64_t content = content_of(build->run, number);
    uint32_t digest = 0;

    for (uint32_t i = 0; i < build->plan.blocks; i++) {
        const uint64_t offset = dfs_block_offset(build->plan.file_bytes, build->plan.blocks, i);
        struct sim_held_block *block = &build->blocks[i];

        *block = (struct sim_held_block){
            .id = {.file = file, .index = i, .generation = 1},
            .length_bytes = (uint32_t)(dfs_block_offset(build->plan.file_bytes, build->plan.blocks, i + 1) - offset)};
        if (!block_store(build, block, block_make(build, block, content, offset)))
            return false;
        digest = dfs_crc32c_combine(digest, block->crc32c, block->length_bytes);
    }
    blocks_record(build, &file);
    file_record(build, number, &file, digest);
    sim_copies_hold(build->run->copies, &file, build->blocks, build->plan.blocks);
    return true;
}

/* All ----------------------------------------------------------------------------------------------------------------------- */

static void nodes_record(const struct build *build)
{
    const struct sim_cluster *cluster = build->run->cluster;

    uint16_t number = 0;

    for (uint32_t i = 0; i < cluster->options.data; i++) {
        const struct dfs_data_config *config = &cluster->data[i].config.data;

        if (cluster->data[i].has.joins_ns > 0)
            continue;
        sim_image_put(build->image, META_RECORD_NODE,
                      &(struct meta_r_node){.number = number++,
                                            .node = config->node,
                                            .boot = cluster->id, /* of a life that is over */
                                            .incarnation = i + 1,
                                            .state = DFS_NODE_ACTIVE,
                                            .addr = config->addr,
                                            .zone = dfs_text_of(config->zone),
                                            .capacity_bytes = cluster->data[i].has.disk.capacity_bytes});
    }
}

/* false: there is no room for all of them. */
static bool group_build(struct build *build, size_t index)
{
    struct sim_run *run = build->run;
    bool fits = true;

    build->plan = sim_holds_plan(run->scenario, index);
    build->blocks = dfs_alloc_zero_array(build->plan.blocks, sizeof *build->blocks);
    for (uint64_t i = 0; fits && i < build->plan.files; i++) {
        fits = file_build(build, run->files_held + 1);
        run->files_held += fits;
    }
    dfs_free(build->blocks);
    return fits;
}

static struct meta_r_format format_of(const struct sim_cluster_options *options)
{
    struct meta_r_format format = {.format = FORMAT_OF_ALL_FEATURES, .least_reader = FORMAT_OF_NO_FEATURES};

    if (!options->is_migrated)
        return (struct meta_r_format){.format = META_FORMAT, .least_reader = META_FORMAT};
    if ((options->features & DFS_FEATURE_FORMAT_8) != 0)
        format.least_reader = FORMAT_OF_ALL_FEATURES;
    else if (options->features != 0)
        format.least_reader = FORMAT_OF_DEFAULT_FEATURES;
    return format;
}

/* Begins the checkpoint with what the metadata server would have stored when it created the cluster. */
static struct sim_image *image_new(const struct sim_run *run, uint64_t files)
{
    const struct sim_cluster *cluster = run->cluster;
    struct sim_image *image = sim_image_new(&cluster->id, mark_of(run), files, format_of(&cluster->options));
    struct dfs_w_value values[DFS_META_SETTING_COUNT];
    struct meta_r_settings settings = {.values = values};

    if (cluster->options.features != 0)
        sim_image_put(image, META_RECORD_FEATURES, &(struct meta_r_features){cluster->options.features});
    for (enum dfs_meta_setting setting = 0; setting < DFS_META_SETTING_COUNT; setting++) {
        const struct dfs_meta_initial *initial = &cluster->meta.config.meta.initial_settings[setting];

        if (initial->is_set)
            values[settings.values_count++] =
                (struct dfs_w_value){dfs_text_of(meta_setting_name(setting)), initial->value};
    }
    if (settings.values_count > 0)
        sim_image_put(image, META_RECORD_SETTINGS, &settings);
    return image;
}

bool sim_holds_build(struct sim_run *run)
{
    const size_t plans = sim_holds_plans(run->scenario);
    struct build build = {.run = run, .mark = mark_of(run)};
    uint64_t files = 0;
    bool fits = true;

    if (run->scenario->cluster.holds.store[0] != '\0')
        return sim_held_store_load(run);
    if (plans == 0) {
        /* A server of the previous release creates such a journal itself. */
        if (run->cluster->options.is_migrated && run->cluster->meta.has.protocol == 0)
            sim_image_end(image_new(run, 0), run->cluster->meta.disk);
        return true;
    }
    for (size_t i = 0; i < plans; i++)
        files += sim_holds_plan(run->scenario, i).files;
    build.bytes = dfs_alloc(DFS_BLOCK_BYTES_MAX + DATA_FOOTER_BYTES_MAX);
    build.image = image_new(run, files);
    ring_fill(&build);
    shares_fill(&build);
    nodes_record(&build);
    folder_record(&build);
    for (size_t i = 0; fits && i < plans; i++)
        fits = group_build(&build, i);
    sim_image_end(build.image, run->cluster->meta.disk);
    if (!fits)
        sim_run_verdict(run, SIM_STUCK,
                        "the preloaded files (\"holds\") exceed the cluster's capacity: "
                        "only %llu of %llu fit with all their replicas",
                        (unsigned long long)run->files_held, (unsigned long long)files);
    dfs_keyring_close(&build.ring);
    dfs_free(build.free_bytes);
    dfs_free(build.bytes);
    dfs_free(build.shares);
    dfs_free(build.placed_bytes);
    return fits;
}

/* One acknowledged PUT that the scenario did not ask for: it is in no count of operations. */
static void tell(struct sim_run *run, uint64_t number, uint64_t size_bytes)
{
    const struct dfs_client_result result = {.status = DFS_OK};
    const struct dfs_id file = file_id(run, mark_of(run), number);
    struct sim_ledger *ledger = &run->ledger;
    struct sim_ledger_violation violation;
    char path[32];
    struct sim_operation *put =
        sim_ledger_ask(ledger, SIM_OP_PUT, 0, path_of(number, path), NULL, sim_world_now(run->world));

    sim_history_preload(run->history, path, &file, number, size_bytes);
    put->audit = true;
    sim_ledger_put(ledger, put, content_of(run, number), size_bytes);
    sim_tell_asked(run, put);
    const bool kept = sim_ledger_answer(ledger, put, sim_world_now(run->world), DFS_OK, number, &file, &violation);

    DFS_ASSERT(kept);
    sim_tell_answered(run, put, &result);
    ledger->asked[SIM_OP_PUT]--;
    ledger->put_acknowledged--;
    put->audit = false;
    if (!run->options.keeps_operations)
        sim_ledger_forget(ledger, put);
}

void sim_holds_tell(struct sim_run *run)
{
    uint64_t number = 0;

    for (size_t i = 0; i < sim_holds_plans(run->scenario); i++) {
        const struct sim_holds_plan plan = sim_holds_plan(run->scenario, i);

        for (uint64_t k = 0; k < plan.files; k++)
            tell(run, ++number, plan.file_bytes);
    }
}
