#include "apps/cli/backup/replay.h"

#include "apps/cli/backup/archive.h"
#include "apps/common/setup/making.h"
#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/boot.h"
#include "core/meta/persist/replay.h"
#include "core/setup/setup.h"

#include <string.h>

#define WINDOW_BYTES DFS_FRAME_BULK_BYTES_MAX

static void submit(void *ctx, const struct dfs_disk_op *op)
{
    struct replay *replay = ctx;
    uint64_t number;

    if (op->verb != DFS_DISK_LIST && op->verb != DFS_DISK_READ)
        return;
    replay->op = *op;
    replay->has_op = true;
    replay->wants_journal = op->verb == DFS_DISK_READ && meta_segment_name_parse(op->name, &number);
}

static void draw(void *ctx, uint32_t purpose, void *bytes, size_t count)
{
    (void)ctx;
    (void)purpose;
    making_random(bytes, count);
}

static void ignore(void *ctx, const struct dfs_trace *trace)
{
    (void)ctx;
    (void)trace;
}

enum dfs_status replay_open(struct replay *replay, struct bundle *bundle, struct dfs_why *ret_why)
{
    static const struct dfs_disk_ops disk = {.submit = submit};
    static const struct dfs_rng_ops rng = {.random = draw};
    static const struct dfs_trace_ops trace = {.trace = ignore};
    const struct dfs_env env = {.ctx = replay, .disk = &disk, .rng = &rng, .trace = &trace};
    const enum dfs_status status = bundle_check(bundle, &replay->cluster, ret_why);

    if (status != DFS_OK)
        return status;
    struct dfs_meta_config config = {.cluster = replay->cluster,
                                     .data_secrets_count = bundle->secrets.count,
                                     .lost_secrets_count = bundle->secrets.lost_count};

    dfs_setup_meta(&bundle->meta.settings, &config);
    memcpy(config.issuer, bundle->meta.issuer, sizeof config.issuer);
    memcpy(config.data_secrets, bundle->secrets.list, sizeof config.data_secrets);
    for (uint32_t i = 0; i < config.lost_secrets_count; i++)
        config.lost_secrets[i].number = bundle->secrets.lost[i];
    replay->meta = dfs_meta_new(&config, &env);
    dfs_wipe(&config, sizeof config);
    return DFS_OK;
}

static bool slide_to(struct replay *replay, uint64_t offset)
{
    if (offset < replay->offset || offset - replay->offset > replay->count)
        return false;
    const size_t dropped = (size_t)(offset - replay->offset);
    const size_t kept = replay->count - dropped;
    const uint64_t left = replay->entry.size_bytes - offset;

    memmove(replay->window, replay->window + dropped, kept);
    replay->offset = offset;
    replay->count = left < WINDOW_BYTES ? (size_t)left : WINDOW_BYTES;
    if (!archive_read(replay->from, replay->window + kept, replay->count - kept))
        return false;
    dfs_journal_check_take(&replay->check, replay->window + kept, replay->count - kept);
    return !replay->check.bad;
}

static bool begin_entry(struct replay *replay)
{
    replay->offset = 0;
    replay->count = 0;
    return archive_read_header(replay->from, &replay->entry) &&
           dfs_journal_check_begin(&replay->check, replay->entry.name) && slide_to(replay, 0);
}

/* Whole batches need no padding in a tar. */
static bool end_entry(struct replay *replay)
{
    return dfs_journal_check_end(&replay->check) && replay->offset + replay->count == replay->entry.size_bytes;
}

static bool read_head(const struct replay *replay, struct meta_r_checkpoint *ret_head)
{
    const uint8_t *records = replay->window + META_BATCH_HEADER_BYTES;
    struct meta_batch batch;
    enum meta_record_number number;
    union meta_any_record record;

    if (meta_batch_parse(replay->window, replay->count, META_MAGIC_CHECKPOINT, &batch) != META_BATCH_GOOD ||
        batch.bytes < 2 || (records[0] << 8 | records[1]) != META_RECORD_CHECKPOINT)
        return false;
    struct dfs_rd r = dfs_rd_make(records, batch.bytes);

    if (meta_record_decode(&r, NULL, &number, &record) != DFS_OK)
        return false;
    *ret_head = record.checkpoint;
    return true;
}

static void complete(struct replay *replay, uint64_t count, const struct dfs_disk_entry *entries)
{
    const struct dfs_disk_done done = {
        .verb = replay->op.verb, .token = replay->op.token, .count = count, .entries = entries};

    replay->has_op = false;
    meta_boot_on_disk(replay->meta, &done);
}

static bool serve_entry(struct replay *replay, bool is_journal)
{
    struct cli_progress progress;

    cli_progress_begin(&progress, true);
    while (replay->has_op && replay->wants_journal == is_journal && slide_to(replay, replay->op.offset)) {
        const size_t count = replay->count < replay->op.length ? replay->count : (size_t)replay->op.length;

        memcpy(replay->op.buf->bytes, replay->window, count);
        complete(replay, count, NULL);
        cli_progress_show(&progress, "verify", replay->offset, replay->entry.size_bytes);
    }
    cli_progress_end(&progress);
    return end_entry(replay) && !(replay->has_op && replay->wants_journal == is_journal);
}

static bool boot(struct replay *replay, uint64_t segment)
{
    char journal[DFS_FILE_NAME_BYTES_MAX];
    const struct dfs_disk_entry entries[] = {
        {.name = replay->entry.name}, {.name = journal}, {.name = META_RESTORED_NAME}};

    meta_segment_name(segment, journal);
    meta_boot_start(replay->meta);
    complete(replay, sizeof entries / sizeof entries[0], entries);
    /* The server looks ahead at the start of each segment, which matters only if there are several. */
    if (replay->has_op && replay->wants_journal)
        complete(replay, 0, NULL);
    return serve_entry(replay, false) && begin_entry(replay) && strcmp(replay->entry.name, journal) == 0 &&
           serve_entry(replay, true) && replay->meta->phase == META_OPENING && meta_replay_end(replay->meta) &&
           archive_read_header(replay->from, &replay->entry) && strcmp(replay->entry.name, META_RESTORED_NAME) == 0;
}

enum dfs_status replay_run(struct replay *replay, int from, struct bundle *bundle, struct dfs_why *ret_why)
{
    struct meta_r_checkpoint head;

    replay->from = from;
    replay->window = dfs_alloc(WINDOW_BYTES);
    if (!begin_entry(replay) || !read_head(replay, &head))
        return archive_damaged(ret_why);
    replay->cluster = head.cluster;
    replay->taken_ms = replay->entry.modified_s * 1000;
    const enum dfs_status status = replay_open(replay, bundle, ret_why);

    if (status != DFS_OK || boot(replay, head.segment))
        return status;
    if (replay->meta->failure == DFS_OK || replay->meta->failure == DFS_IO)
        return archive_damaged(ret_why);
    dfs_why_set(ret_why, "dfs-meta would not start: %s", replay->meta->failure_words);
    return replay->meta->failure;
}

void replay_close(struct replay *replay)
{
    (void)dfs_journal_check_end(&replay->check);
    dfs_meta_free(replay->meta);
    dfs_free(replay->window);
    replay->meta = NULL;
    replay->window = NULL;
}
