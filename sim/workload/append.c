#include "sim/workload/append.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/seal.h"

/* An APPEND is given up when other clients were faster this often. */
#define TRIES_MAX 100

struct sim_appending {
    enum dfs_ack ack;
    enum dfs_durability durability;
    bool in_folder;
    uint32_t tries;
    uint64_t refused; /* the version whose blocks metadata would not use; 0: none */
    bool is_storing;
    bool has_base;
    struct dfs_m_stat_done base; /* without its blocks */
    uint32_t base_crc32c;        /* of the blocks that were told so far */
    uint32_t told;
    uint32_t own_count;
    struct dfs_client_part parts[]; /* the older version, then the new blocks */
};

static uint64_t look(struct sim_run *run, const struct sim_operation *operation)
{
    const struct sim_appending *appending = operation->appending;
    const struct dfs_m_stat path = {
        .path = dfs_text_of(operation->path->name), .version = appending->base.version, .first_block = appending->told};

    return sim_client_command(run->cluster, operation->client, DFS_CLIENT_STAT, &path, sizeof path);
}

static uint64_t look_anew(struct sim_run *run, const struct sim_operation *operation)
{
    struct sim_appending *appending = operation->appending;

    appending->is_storing = false;
    appending->has_base = false;
    appending->base = (struct dfs_m_stat_done){.version = 0};
    appending->base_crc32c = 0;
    appending->told = 0;
    return look(run, operation);
}

static uint64_t store(struct sim_run *run, const struct sim_operation *operation)
{
    struct sim_appending *appending = operation->appending;
    /* A file that is one hole has none. Its append is refused like that of any sliced file. */
    const bool has_blocks = appending->base.size_bytes > 0;
    const struct dfs_client_put put = {.path = operation->path->name,
                                       .source = operation->number,
                                       .size_bytes = operation->size_bytes,
                                       .ack = appending->ack,
                                       .durability = appending->durability,
                                       .precondition = appending->has_base ? DFS_IF_VERSION : DFS_IF_ABSENT,
                                       .if_version = appending->base.version,
                                       .rereadable = true,
                                       .in_folder = appending->in_folder,
                                       .parts = has_blocks ? appending->parts : NULL,
                                       .parts_count = has_blocks ? 1 + appending->own_count : 0};

    appending->is_storing = true;
    appending->parts[0] =
        (struct dfs_client_part){.version = appending->base.version,
                                 .count = appending->base.blocks_total > 0 ? appending->base.blocks_total : 1,
                                 .length_bytes = appending->base.size_bytes,
                                 .crc32c = appending->base_crc32c};
    if (!sim_ledger_append(&run->ledger, operation, &appending->base.file, appending->base.version,
                           appending->base.size_bytes))
        sim_run_violation(run, "linearizable", run->cluster->clients[operation->client].host,
                          "a refused APPEND to \"%s\" was stored (version %llu)", operation->path->name,
                          (unsigned long long)appending->base.version);
    return sim_client_command(run->cluster, operation->client, DFS_CLIENT_PUT, &put, sizeof put);
}

/* How much one block can have of the file. */
static uint64_t block_bytes(const struct sim_run *run)
{
    const struct dfs_settings *settings = &run->cluster->options.settings;

    return sim_scenario_may_seal(run->scenario) ? dfs_seal_plain_bytes((uint32_t)settings->block_max_bytes)
                                                : (uint64_t)settings->block_max_bytes;
}

uint64_t sim_append_begin(struct sim_run *run, struct sim_operation *operation, const struct sim_wish *wish)
{
    const uint64_t most = block_bytes(run);
    const uint32_t own_count = (uint32_t)((operation->size_bytes + most - 1) / most);
    struct sim_appending *appending = dfs_alloc_zero(sizeof *appending + (1 + own_count) * sizeof *appending->parts);

    appending->ack = wish->ack;
    appending->durability = wish->durability;
    appending->in_folder = wish->in_folder;
    appending->own_count = own_count;
    for (uint32_t i = 0; i < own_count; i++) {
        const uint64_t left = operation->size_bytes - i * most;

        appending->parts[1 + i] = (struct dfs_client_part){.count = 1, .length_bytes = left < most ? left : most};
    }
    operation->appending = appending;
    return look_anew(run, operation);
}

/* A page of the version's blocks. Their checksums make that of the whole. */
static void told(struct sim_appending *appending, const struct dfs_m_stat_done *page)
{
    appending->has_base = true;
    appending->base = *page;
    for (uint32_t i = 0; i < page->blocks_count; i++)
        appending->base_crc32c =
            dfs_crc32c_combine(appending->base_crc32c, page->blocks[i].crc32c, page->blocks[i].length_bytes);
    appending->told += page->blocks_count;
}

/* Another version was stored meanwhile, or the older one is gone. */
static bool was_overtaken(const struct sim_appending *appending, enum dfs_status status)
{
    return status == DFS_PRECONDITION_FAILED || status == DFS_EXISTS ||
           (status == DFS_NOT_FOUND && appending->has_base);
}

uint64_t sim_append_next(struct sim_run *run, struct sim_operation *operation, const struct dfs_client_result *result)
{
    struct sim_appending *appending = operation->appending;

    if (appending->is_storing && result->status == DFS_NOT_FOUND && appending->base.version == appending->refused)
        return 0; /* it is not gone, so it was not synced. A mount would store the whole file */
    if (appending->is_storing && result->status == DFS_NOT_FOUND)
        appending->refused = appending->base.version;
    if (appending->is_storing)
        return was_overtaken(appending, result->status) && ++appending->tries < TRIES_MAX ? look_anew(run, operation)
                                                                                          : 0;
    if (result->status == DFS_NOT_FOUND && appending->told > 0) /* it was removed while it was looked at */
        return ++appending->tries < TRIES_MAX ? look_anew(run, operation) : 0;
    if (result->status == DFS_NOT_FOUND)
        return store(run, operation);
    if (result->status != DFS_OK || result->number != DFS_MSG_STAT_DONE)
        return 0;
    told(appending, result->message);
    return appending->told < appending->base.blocks_total ? look(run, operation) : store(run, operation);
}

void sim_append_end(struct sim_operation *operation)
{
    dfs_free(operation->appending);
    operation->appending = NULL;
}
