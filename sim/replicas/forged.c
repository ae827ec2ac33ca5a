#include "sim/replicas/forged.h"

#include "core/base/mem.h"
#include "core/data/store/block_file.h"
#include "core/meta/copies/copymap.h"
#include "sim/replicas/copies_internal.h"
#include "sim/replicas/packed.h"

#include <string.h>

/* So long a report may take from metadata to a data server that is active. */
#define PASSED_ON_NS DFS_SECONDS

struct sim_forged_file {
    const struct sim_block *block;
    uint64_t fingerprint;
    const struct sim_disk *disk;
    bool was_asked;
};

struct sim_forged_report {
    const struct sim_block *block;
    const struct sim_disk *disk;
    uint32_t data;
    bool is_stored;   /* by the data server, so that it survives metadata */
    uint64_t version; /* of the file, so that the report does not apply to its replacement */
    dfs_time_ns at;
};

/* The generator polynomial of CRC32C. Adding it to a message anywhere leaves the checksum as it is. */
static const uint8_t polynomial[] = {0xf1, 0x76, 0xec, 0x05, 0x01};

void sim_forged_close(struct sim_forged *forged)
{
    dfs_free(forged->files);
    dfs_free(forged->reports);
}

struct candidates {
    struct sim_copies *copies;
    const char *prefix;
    struct sim_block **blocks;
    size_t count;
};

static bool has_prefix(const struct candidates *candidates, const struct sim_block *block)
{
    const struct sim_version *version = sim_copies_version_of(candidates->copies, &block->id.file);

    return strncmp(version != NULL ? version->path : "", candidates->prefix, strlen(candidates->prefix)) == 0;
}

static bool candidate_add(void *arg, const char *name, const struct sim_file *file)
{
    struct candidates *candidates = arg;
    struct dfs_block_id id;
    struct sim_block *block = dfs_block_name_parse(name, &id) ? sim_block_find(candidates->copies, &id) : NULL;

    if (block != NULL && has_prefix(candidates, block) &&
        data_length_of_file(sim_file_bytes(file, SIM_NOW)) >= sizeof polynomial &&
        sim_block_is_file(candidates->copies, block, file))
        candidates->blocks[candidates->count++] = block;
    return true;
}

void sim_forge_file(struct sim_disk *disk, const char *name)
{
    for (unsigned bit = 0; bit < 8 * sizeof polynomial; bit++) {
        if ((polynomial[bit / 8] >> bit % 8 & 1) != 0)
            (void)sim_store_flip(disk, name, bit / 8, bit % 8);
    }
}

static void forge(struct sim_forged *forged, struct sim_disk *disk, struct sim_block *block)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    dfs_block_name(&block->id, name);
    sim_forge_file(disk, name);
    block->is_forged = true;
    forged->files = dfs_realloc_array(forged->files, forged->files_count + 1, sizeof *forged->files);
    forged->files[forged->files_count++] =
        (struct sim_forged_file){.block = block,
                                 .disk = disk,
                                 .fingerprint = sim_file_fingerprint(sim_store_find(disk, SIM_NOW, name), SIM_NOW)};
}

uint64_t sim_forge(struct sim_run *run, struct sim_disk *disk, const char *prefix, uint64_t count, uint64_t salt)
{
    struct candidates candidates = {
        .copies = run->copies,
        .prefix = prefix,
        .blocks =
            dfs_alloc_zero_array(sim_disk_usage(disk).files + sim_packed_count(disk) + 1, sizeof(struct sim_block *))};
    uint64_t done = 0;

    sim_store_each(disk, candidate_add, &candidates);
    for (; done < count && done < candidates.count; done++)
        forge(&run->copies->forged, disk, candidates.blocks[(salt % candidates.count + done) % candidates.count]);
    dfs_free(candidates.blocks);
    return done;
}

bool sim_forged_is_file(const struct sim_forged *forged, const struct sim_block *block, const struct sim_file *file)
{
    for (size_t i = 0; block->is_forged && i < forged->files_count; i++) {
        if (forged->files[i].block == block && forged->files[i].fingerprint == sim_file_fingerprint(file, SIM_NOW))
            return true;
    }
    return false;
}

void sim_forged_asked(struct sim_run *run, const struct sim_block *block, const struct sim_disk *disk)
{
    struct sim_forged *forged = &run->copies->forged;

    for (size_t i = 0; i < forged->files_count; i++)
        forged->files[i].was_asked |= forged->files[i].block == block && forged->files[i].disk == disk;
}

bool sim_forged_was_asked(const struct sim_run *run, const struct sim_block *block)
{
    const struct sim_forged *forged = &run->copies->forged;

    for (size_t i = 0; i < forged->files_count; i++) {
        if (forged->files[i].block == block && !forged->files[i].was_asked)
            return false;
    }
    return true;
}

bool sim_forged_is_rejected(const struct sim_run *run, const struct sim_block *block, uint32_t data)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    const meta_block_no number = meta != NULL ? meta_block_find(meta, &block->id) : 0;
    const struct meta_node *node = number != 0 ? meta_node_by_id(meta, &run->cluster->data[data].id) : NULL;
    const meta_copy_no copy = node != NULL ? meta_blockmap_find(meta->map, number, node->index) : 0;

    return copy != 0 && meta_blockmap_copy(meta->map, copy)->stays_closed;
}

void sim_forged_reported(struct sim_run *run, const struct sim_block *block, uint32_t data)
{
    struct sim_forged *forged = &run->copies->forged;
    const struct sim_disk *disk = sim_host_disk(sim_copies_host(run, data));

    if (sim_forged_state(run, block, data) != SIM_FORGED_UNKNOWN)
        return;
    forged->reports = dfs_realloc_array(forged->reports, forged->reports_count + 1, sizeof *forged->reports);
    forged->reports[forged->reports_count++] =
        (struct sim_forged_report){.block = block,
                                   .disk = disk,
                                   .data = data,
                                   .version = sim_file_version(sim_block_file(disk, SIM_NOW, block)),
                                   .at = sim_world_now(run->world)};
}

void sim_forged_replaced(struct sim_run *run, const struct dfs_block_id *id, uint32_t data)
{
    struct sim_forged *forged = &run->copies->forged;
    size_t kept = 0;

    for (size_t i = 0; i < forged->reports_count; i++) {
        const struct sim_forged_report *report = &forged->reports[i];

        if (report->data != data || memcmp(&report->block->id, id, sizeof *id) != 0)
            forged->reports[kept++] = *report;
    }
    (void)SIM_MARK(run, FORGERY_REPLACED, kept < forged->reports_count);
    forged->reports_count = kept;
}

void sim_forged_metadata_stopped(struct sim_run *run)
{
    struct sim_forged *forged = &run->copies->forged;
    size_t kept = 0;

    for (size_t i = 0; i < forged->reports_count; i++) {
        struct sim_forged_report *report = &forged->reports[i];
        const dfs_time_ns active_since = run->copies->active_since[report->data];
        const dfs_time_ns since = active_since > report->at ? active_since : report->at;

        if (since != DFS_NEVER && sim_world_now(run->world) - since >= PASSED_ON_NS)
            report->is_stored = true;
        if (report->is_stored)
            forged->reports[kept++] = *report;
    }
    forged->reports_count = kept;
}

bool sim_forged_was_reported_since(const struct sim_run *run, const struct sim_block *block, uint32_t data,
                                   dfs_time_ns since)
{
    const struct sim_forged *forged = &run->copies->forged;

    for (size_t i = 0; i < forged->reports_count; i++) {
        if (forged->reports[i].block == block && forged->reports[i].data == data && forged->reports[i].at >= since)
            return true;
    }
    return false;
}

enum sim_forged_state sim_forged_state(struct sim_run *run, const struct sim_block *block, uint32_t data)
{
    const struct sim_forged *forged = &run->copies->forged;
    const struct sim_disk *disk = sim_host_disk(sim_copies_host(run, data));
    const struct sim_file *file = block->is_forged ? sim_block_file(disk, SIM_NOW, block) : NULL;

    if (file == NULL || !sim_forged_is_file(forged, block, file))
        return SIM_FORGED_NOT;
    for (size_t i = 0; i < forged->reports_count; i++) {
        const struct sim_forged_report *report = &forged->reports[i];

        if (report->block == block && report->disk == disk && report->version == sim_file_version(file))
            return SIM_FORGED_KNOWN;
    }
    return SIM_FORGED_UNKNOWN;
}
