#include "sim/checkers/durability/dry_start.h"

#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/tail.h"
#include "core/meta/persist/boot.h"
#include "core/meta/persist/replay.h"

#include <stdio.h>
#include <string.h>

struct boot {
    const struct sim_disk *disk;
    const char *unreadable;
    struct sim_dry_start *result;
    struct dfs_disk_op op; /* a start waits for one at a time */
    char name[DFS_FILE_NAME_BYTES_MAX];
    bool has_op;
    uint64_t draws;
    struct dfs_disk_entry *entries;
    size_t entries_count;
};

const struct sim_file *sim_surviving_file(const struct sim_disk *disk, const char *name)
{
    const struct sim_file *file = sim_disk_find(disk, SIM_DURABLE, name);

    return file == sim_disk_find(disk, SIM_NOW, name) ? file : NULL;
}

struct search {
    const struct sim_disk *disk;
    bool is_damaged;
};

static bool find_damage(void *arg, const char *name, const struct sim_file *file)
{
    struct search *search = arg;

    (void)name;
    search->is_damaged = sim_disk_rotted_at(search->disk, file) != DFS_NEVER;
    return !search->is_damaged;
}

bool sim_disk_is_intact(const struct sim_disk *disk)
{
    struct search search = {.disk = disk};

    sim_disk_each(disk, SIM_DURABLE, find_damage, &search);
    return !search.is_damaged && sim_disk_vanished_at(disk) == DFS_NEVER && !sim_disk_seemed_empty(disk);
}

struct meta_batch sim_durable_batch(const struct sim_file *file, uint64_t *offset)
{
    uint8_t sector[META_SECTOR_BYTES];
    struct meta_batch batch;
    size_t count = sim_file_read(file, SIM_DURABLE, *offset, sector, sizeof sector);
    enum meta_batch_verdict verdict = meta_batch_parse(sector, count, META_MAGIC_JOURNAL, &batch);

    for (size_t room = 8 * sizeof sector; verdict == META_BATCH_SHORT && room <= 8 * META_BATCH_BYTES_MAX; room *= 8) {
        uint8_t *bytes = dfs_alloc(room);

        count = sim_file_read(file, SIM_DURABLE, *offset, bytes, room);
        verdict = meta_batch_parse(bytes, count, META_MAGIC_JOURNAL, &batch);
        dfs_free(bytes);
    }
    if (verdict != META_BATCH_GOOD)
        return (struct meta_batch){.number = 0};
    *offset += meta_batch_room(batch.bytes);
    return batch;
}

/* The environment ------------------------------------------------------------------------------------------------- */

/* Writes and removals are never done, so a local journal stops where it would begin its new epoch. */
static void submit(void *ctx, const struct dfs_disk_op *op)
{
    struct boot *boot = ctx;

    if (op->verb != DFS_DISK_LIST && op->verb != DFS_DISK_READ && op->verb != DFS_DISK_SYNC_DIR && !op->reopens)
        return;
    boot->op = *op;
    boot->has_op = true;
    (void)snprintf(boot->name, sizeof boot->name, "%s", op->name != NULL ? op->name : "");
}

static void draw(void *ctx, uint32_t purpose, void *bytes, size_t count)
{
    uint64_t *draws = &((struct boot *)ctx)->draws;

    (void)purpose;
    for (size_t i = 0; i < count; i++)
        ((uint8_t *)bytes)[i] = (uint8_t)sim_mix(++*draws, i);
}

static void ignore(void *ctx, const struct dfs_trace *trace)
{
    (void)ctx, (void)trace;
}

static void on_mirror_read(struct dfs_meta *meta, uint64_t next, uint64_t needed, uint64_t bytes)
{
    struct sim_dry_start *result = ((struct boot *)meta->env.ctx)->result;
    struct meta_batch batch;

    (void)bytes;
    result->batch = meta_tail_last(meta->journal);
    result->is_consistent = result->batch >= needed;
    while (next <= result->batch && meta_replay_backlog(meta, &meta->scratch, next, &batch)) /* as a new leader does */
        next++;
}

static bool add_entry(void *arg, const char *name, const struct sim_file *file)
{
    struct boot *boot = arg;

    if (sim_surviving_file(boot->disk, name) == NULL)
        return true;
    boot->entries = dfs_grow_array(boot->entries, boot->entries_count, sizeof *boot->entries);
    boot->entries[boot->entries_count++] =
        (struct dfs_disk_entry){.name = name, .bytes = sim_file_bytes(file, SIM_DURABLE)};
    return true;
}

static void complete(struct boot *boot, struct dfs_meta *meta)
{
    struct dfs_disk_done done = {.verb = boot->op.verb, .token = boot->op.token};

    boot->has_op = false;
    if (done.verb == DFS_DISK_LIST) {
        sim_disk_each(boot->disk, SIM_DURABLE, add_entry, boot);
        done.entries = boot->entries;
        done.count = boot->entries_count;
    } else if (done.verb == DFS_DISK_READ && boot->unreadable != NULL && strcmp(boot->name, boot->unreadable) == 0) {
        done.status = DFS_IO;
    } else if (done.verb == DFS_DISK_READ) {
        done.count = sim_file_read(sim_surviving_file(boot->disk, boot->name), SIM_DURABLE, boot->op.offset,
                                   boot->op.buf->bytes, (size_t)boot->op.length);
    }
    meta_boot_on_disk(meta, &done);
}

/* The start ------------------------------------------------------------------------------------------------------- */

void sim_dry_start(const struct dfs_meta *live, const struct sim_disk *disk, const char *unreadable,
                   struct sim_dry_start *ret_start)
{
    static const struct dfs_disk_ops disk_ops = {.submit = submit};
    static const struct dfs_rng_ops rng_ops = {.random = draw};
    static const struct dfs_trace_ops trace_ops = {.trace = ignore};
    static const struct dfs_log_ops no_log = {.submit = NULL}; /* a start reads its own disk first */
    struct boot boot = {.disk = disk, .unreadable = unreadable, .result = ret_start};
    const struct dfs_env env = {.ctx = &boot,
                                .disk = &disk_ops,
                                .rng = &rng_ops,
                                .trace = &trace_ops,
                                .log = live->env.log != NULL ? &no_log : NULL};
    struct dfs_meta_config config = live->config;

    config.observer = NULL;
    struct dfs_meta *meta = dfs_meta_new(&config, &env);
    struct meta_reports reports = *meta->reports;

    *ret_start = (struct sim_dry_start){.is_consistent = true};
    reports.mirror_read = on_mirror_read;
    meta->reports = &reports;
    meta->wall = live->wall;
    for (meta_boot_start(meta); boot.has_op && meta->phase == META_BOOTING;)
        complete(&boot, meta);
    if (meta->phase == META_OPENING)
        ret_start->batch = meta->recovered & META_BATCH_MASK;
    if (meta->phase != META_FAILED && ret_start->is_consistent && meta_replay_end(meta))
        ret_start->digests = sim_digests_of(meta);
    if (meta->phase == META_FAILED)
        (void)snprintf(ret_start->failure, sizeof ret_start->failure, "%s", meta->failure_words);
    dfs_meta_free(meta);
    dfs_free(boot.entries);
}
