/*
 * census.c - CENSUS and DOMAINS: what `dfs cluster scenario` needs beyond the other reports. They name no file.
 */
#include "core/meta/admit/admit.h"
#include "core/meta/nodes/table.h"
#include "core/meta/state/blockmap.h"
#include "core/meta/state/namespace.h"

#define SMALLEST_CLASS_BYTES 10000

static_assert(DFS_CENSUS_CLASSES == DFS_REPLICAS_MAX * DFS_CENSUS_SIZES, "one class for each replication and size");

/* The size is estimated from one block, because the blocks of an upload are about equally long. */
static uint8_t size_class(const struct meta_blockmap *map, const struct meta_block *block)
{
    const meta_block_no first = meta_file_at(block->file, 0);
    const uint64_t bytes =
        (uint64_t)(first != 0 ? meta_blockmap_block(map, first) : block)->length_bytes * block->file->blocks_count;
    uint8_t size = 0;

    for (uint64_t limit = SMALLEST_CLASS_BYTES; bytes >= limit && size + 1 < DFS_CENSUS_SIZES; limit *= 10)
        size++;
    return size;
}

static void count_block(const struct meta_blockmap *map, const struct meta_block *block,
                        struct dfs_w_file_class classes[DFS_CENSUS_CLASSES])
{
    const uint8_t replicas = block->file->copies_wanted;
    const uint8_t size = size_class(map, block);

    DFS_ASSERT(replicas >= 1 && replicas <= DFS_REPLICAS_MAX);
    struct dfs_w_file_class *class = &classes[(replicas - 1) * DFS_CENSUS_SIZES + size];

    class->replicas = replicas;
    class->size = size;
    class->files += block->index == 0;
    class->blocks++;
    class->bytes += block->length_bytes;
}

static bool is_coded(const struct dfs_meta *meta, meta_block_no number)
{
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, number);
    const uint32_t replicas = meta_blockmap_block(meta->map, number)->file->copies_wanted;

    return stripe != NULL && !stripe->wants_replicas && replicas > 1;
}

static struct dfs_w_setting setting(const char *name, uint64_t value)
{
    return (struct dfs_w_setting){.name = dfs_text_of(name), .value = value, .file_value = value};
}

struct meta_result meta_on_census(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_census *body)
{
    const struct dfs_meta_config *config = &meta->config;
    struct dfs_w_setting settings[] = {
        setting("heartbeat_interval", config->heartbeat_interval_ns),
        setting("lead_timeout", config->lead_timeout_ns),
        setting("warmup", config->warmup_intervals),
        setting("reserve", config->reserve_ppb),
        setting("ring_weight_unit", config->ring_weight_unit),
        setting("block_min", config->block_min_bytes),
        setting("block_max", config->block_max_bytes),
    };
    struct dfs_w_file_class classes[DFS_CENSUS_CLASSES] = {{0}};
    struct dfs_w_file_class coded[DFS_CENSUS_CLASSES] = {{0}};
    struct dfs_m_census_page page = {.classes = classes,
                                     .coded = coded,
                                     .settings = settings,
                                     .settings_count = sizeof settings / sizeof settings[0]};
    meta_block_no number = body->next == 0 ? 1 : body->next;

    for (uint32_t seen = 0; number <= meta->map->blocks.used && seen < config->bounds.fsck_blocks; number++, seen++) {
        const struct meta_block *block = meta_blockmap_block(meta->map, number);

        if (block->file == NULL || meta_block_is_shard(meta->map, number))
            continue;
        count_block(meta->map, block, classes);
        if (is_coded(meta, number))
            count_block(meta->map, block, coded);
    }
    page.next = number <= meta->map->blocks.used ? number : 0;
    for (uint32_t i = 0; i < DFS_CENSUS_CLASSES; i++) {
        if (classes[i].blocks > 0)
            classes[page.classes_count++] = classes[i];
        if (coded[i].blocks > 0)
            coded[page.coded_count++] = coded[i];
    }
    return meta_answer(meta, request, &page);
}

struct meta_result meta_on_domains(struct dfs_meta *meta, struct meta_request *request,
                                   const struct dfs_m_domains *body)
{
    struct dfs_w_domain servers[DFS_SERVERS_PAGE_MAX];
    struct dfs_m_domains_page page = {.servers = servers};
    uint32_t index = body->next;

    DFS_ASSERT(meta->config.bounds.nodes_page <= DFS_SERVERS_PAGE_MAX);
    for (; index < meta->nodes->count && page.servers_count < meta->config.bounds.nodes_page; index++) {
        const struct meta_node *node = meta->nodes->by_index[index];

        if (!node->forgotten)
            servers[page.servers_count++] = (struct dfs_w_domain){
                .node = node->id, .host = dfs_text_of(node->host), .filesystem = node->filesystem};
    }
    page.next = index < meta->nodes->count ? index : 0;
    return meta_answer(meta, request, &page);
}
