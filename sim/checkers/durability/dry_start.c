#include "sim/checkers/durability/dry_start.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/tail.h"
#include "core/meta/persist/boot.h"
#include "core/meta/persist/replay.h"
#include "sim/world/state.h"

#include <stdio.h>
#include <string.h>

struct boot {
    struct dfs_meta *meta;
    const struct sim_dry_file *files;
    size_t count;
    struct sim_dry_start *result;
    struct dfs_disk_op op; /* a start waits for one at a time */
    char name[DFS_FILE_NAME_BYTES_MAX];
    bool has_op;
    uint64_t draws;
    bool has_replayed;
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

static void end_replay(struct boot *boot)
{
    boot->has_replayed = true;
    boot->result->mark = boot->meta->mark;
    if (boot->result->is_consistent && meta_replay_end(boot->meta))
        sim_digests_of(boot->meta, &boot->result->digests);
}

/* A server with a local journal enters this phase just before the records of its new epoch change the state. */
static void on_trace(void *ctx, const struct dfs_trace *trace)
{
    struct boot *boot = ctx;

    if (trace->kind != DFS_TRACE_STATE || trace->text3 != meta_phase_gate.names[META_OPENING])
        return;
    boot->result->batch = boot->meta->recovered & META_BATCH_MASK;
    end_replay(boot);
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

static void complete_read(const struct boot *boot, struct dfs_disk_done *done)
{
    const struct sim_dry_file *file = boot->files;

    while (strcmp(file->name, boot->name) != 0)
        file++;
    const uint64_t offset = dfs_min(boot->op.offset, file->bytes);
    const size_t count = (size_t)dfs_min(boot->op.length, file->bytes - offset);

    if (file->file != NULL) {
        done->count = sim_file_read(file->file, SIM_DURABLE, offset, boot->op.buf->bytes, count);
    } else if (file->memory != NULL) {
        memcpy(boot->op.buf->bytes, file->memory + offset, count);
        done->count = count;
    } else {
        memset(boot->op.buf->bytes, 0, count);
        done->count = count;
    }
}

static void complete(struct boot *boot)
{
    struct dfs_disk_done done = {.verb = boot->op.verb, .token = boot->op.token};
    struct dfs_disk_entry *entries = NULL;

    boot->has_op = false;
    if (done.verb == DFS_DISK_READ)
        complete_read(boot, &done);
    if (done.verb == DFS_DISK_LIST) {
        done.entries = entries = dfs_alloc_zero_array(boot->count, sizeof *entries);
        for (; done.count < boot->count; done.count++)
            entries[done.count] =
                (struct dfs_disk_entry){.name = boot->files[done.count].name, .bytes = boot->files[done.count].bytes};
    }
    meta_boot_on_disk(boot->meta, &done);
    dfs_free(entries);
}

/* The start ------------------------------------------------------------------------------------------------------- */

void sim_dry_start_from(const struct dfs_meta *live, const struct sim_dry_file *files, size_t count, bool is_shared,
                        struct sim_dry_start *ret_start)
{
    static const struct dfs_disk_ops disk_ops = {.submit = submit};
    static const struct dfs_rng_ops rng_ops = {.random = draw};
    static const struct dfs_trace_ops trace_ops = {.trace = on_trace};
    static const struct dfs_log_ops no_log = {.submit = NULL}; /* a start reads its own disk first */
    struct boot boot = {.files = files, .count = count, .result = ret_start};
    const struct dfs_env env = {
        .ctx = &boot, .disk = &disk_ops, .rng = &rng_ops, .trace = &trace_ops, .log = is_shared ? &no_log : NULL};
    struct dfs_meta_config config = live->config;

    config.observer = NULL;
    struct dfs_meta *meta = boot.meta = dfs_meta_new(&config, &env);
    struct meta_reports reports = *meta->reports;

    *ret_start = (struct sim_dry_start){.is_consistent = true};
    reports.mirror_read = on_mirror_read;
    meta->reports = &reports;
    meta->wall = live->wall;
    for (meta_boot_start(meta); boot.has_op && meta->phase == META_BOOTING;)
        complete(&boot);
    if (meta->phase != META_FAILED && !boot.has_replayed)
        end_replay(&boot);
    if (meta->failure != DFS_OK)
        (void)snprintf(ret_start->failure, sizeof ret_start->failure, "%s", meta->failure_words);
    dfs_meta_free(meta);
}

struct listing {
    const struct sim_disk *disk;
    const char *corrupt;
    struct sim_dry_file *files;
    size_t count;
};

static bool add_survivor(void *arg, const char *name, const struct sim_file *file)
{
    struct listing *listing = arg;
    const bool is_intact = listing->corrupt == NULL || strcmp(name, listing->corrupt) != 0;

    if (sim_surviving_file(listing->disk, name) == NULL)
        return true;
    listing->files = dfs_grow_array(listing->files, listing->count, sizeof *listing->files);
    listing->files[listing->count++] = (struct sim_dry_file){
        .name = name, .bytes = sim_file_bytes(file, SIM_DURABLE), .file = is_intact ? file : NULL};
    return true;
}

void sim_dry_start(const struct dfs_meta *live, const struct sim_disk *disk, const char *corrupt,
                   struct sim_dry_start *ret_start)
{
    struct listing listing = {.disk = disk, .corrupt = corrupt};

    sim_disk_each(disk, SIM_DURABLE, add_survivor, &listing);
    sim_dry_start_from(live, listing.files, listing.count, live->env.log != NULL, ret_start);
    dfs_free(listing.files);
}

bool sim_dry_start_is_level_with(const struct sim_dry_start *start, const struct dfs_meta *live)
{
    const bool is_at_boundary =
        (live->phase == META_SERVING || live->phase == META_FOLLOWING) && live->journal->open_records == 0;

    return is_at_boundary && meta_journal_newest(live->journal) == start->batch && live->mark == start->mark;
}

bool sim_dry_start_reaches(struct sim_run *run, struct sim_host *host, const struct sim_dry_start *start,
                           uint64_t promised, const char *circumstances)
{
    if (start->failure[0] != '\0')
        sim_run_violation(run, "power_cut", host, "%s, the server would not start: %s", circumstances, start->failure);
    else if (start->batch < promised)
        sim_run_violation(run, "power_cut", host,
                          "%s, the server's journal would end with batch %llu, although batch %llu was synced",
                          circumstances, (unsigned long long)start->batch, (unsigned long long)promised);
    return start->failure[0] == '\0' && start->batch >= promised;
}
