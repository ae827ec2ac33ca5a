#include "core/meta/persist/boot.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/directory.h"
#include "core/env/marks.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/tail.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/persist/earlier.h"
#include "core/meta/persist/following.h"
#include "core/meta/persist/presence.h"
#include "core/meta/persist/replay.h"
#include "core/meta/persist/seal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum boot_phase {
    BOOT_LISTING,
    BOOT_HEADS,
    BOOT_CHECKPOINT,
    BOOT_SEGMENTS,
    BOOT_NAMING,
    BOOT_SYNCING,
    BOOT_MIRROR,
    BOOT_OPENING
};

/* Which start wrote a segment, by its first sector; epoch 0: not readable. */
struct boot_segment {
    uint64_t number;
    uint64_t epoch;
    uint64_t own;
};

/* A batch that may not be durable: its records, to be written again. */
struct boot_carry {
    struct dfs_list link;
    uint64_t number;
    uint32_t records;
    uint32_t bytes;
    uint8_t at[];
};

struct meta_boot {
    enum boot_phase phase;
    uint64_t reads; /* names the read that is under way */
    struct dfs_buf *buf;
    size_t wanted; /* bytes asked for: fewer mean the end of the file */

    struct boot_segment *segments; /* ascending */
    size_t segments_count;
    uint64_t *checkpoints; /* ascending */
    size_t checkpoints_count;
    size_t at;        /* segment, or checkpoint (counted down) */
    uint64_t offset;  /* in the file */
    uint64_t chunk;   /* CHECKPOINT: the next one's number */
    uint64_t records; /* CHECKPOINT: read so far */
    struct meta_r_checkpoint head;
    uint64_t loaded; /* checkpoint; 0: none */
    uint64_t loaded_segment;
    uint64_t loaded_bytes;
    uint64_t needed; /* the batch up to which that checkpoint must be replayed */

    struct meta_scan scan;
    struct meta_stored_file extent; /* of the segment that is being read */
    struct dfs_list carry;          /* of scan.attested+1 .. scan.expected-1 */
    struct dfs_arena arena;
    uint64_t bytes;      /* of journal read */
    enum dfs_role owner; /* whose files the directory has */
    char (*unfinished)
        [DFS_FILE_NAME_BYTES_MAX]; /* checkpoints, to be removed once the directory is known to be metadata's own */
    size_t unfinished_count;
    bool is_doubtful; /* a file of the mirror could not be synced */
    bool half;        /* a restore into the directory was not finished */
};

static void segment_next(struct dfs_meta *meta);
static void checkpoint_next(struct dfs_meta *meta);

/* Reads -------------------------------------------------------------------------------------------------- */

static void boot_read(struct dfs_meta *meta, const char *name, size_t bytes)
{
    struct meta_boot *boot = meta->boot;
    const struct dfs_disk_op op = {.verb = DFS_DISK_READ,
                                   .token = META_DISK_TOKEN(META_DISK_BOOT, ++boot->reads),
                                   .name = name,
                                   .buf = boot->buf,
                                   .offset = boot->offset,
                                   .length = bytes};

    boot->wanted = bytes;
    meta->env.disk->submit(meta->env.ctx, &op);
}

static void read_segment(struct dfs_meta *meta, size_t bytes)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    meta_segment_name(meta->boot->segments[meta->boot->at].number, name);
    boot_read(meta, name, bytes);
}

static void read_checkpoint(struct dfs_meta *meta)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    meta_checkpoint_name(meta->boot->checkpoints[meta->boot->at], name);
    boot_read(meta, name, DFS_FRAME_BULK_BYTES_MAX);
}

/* "journal-0000000003 at byte 4096" */
static void place_say(const struct dfs_meta *meta, uint64_t segment, char ret_where[DFS_FILE_NAME_BYTES_MAX + 32])
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    meta_segment_name(segment, name);
    (void)snprintf(ret_where, DFS_FILE_NAME_BYTES_MAX + 32, "%s at byte %llu", name,
                   (unsigned long long)meta->boot->offset);
}

static void boot_fail(struct dfs_meta *meta, enum dfs_status status, const char *what, uint64_t segment)
{
    char words[DFS_WORDS_BYTES_MAX];
    char where[DFS_FILE_NAME_BYTES_MAX + 32];

    place_say(meta, segment, where);
    (void)snprintf(words, sizeof words, "%s: %s", what, where);
    meta_fail(meta, status, words);
}

/* Listing ------------------------------------------------------------------------------------------------ */

void meta_boot_start(struct dfs_meta *meta)
{
    struct meta_boot *boot = dfs_alloc_zero(sizeof *boot);
    const struct dfs_disk_op op = {.verb = DFS_DISK_LIST, .token = META_DISK_TOKEN(META_DISK_BOOT, 1)};

    DFS_ASSERT(meta->boot == NULL);
    boot->reads = 1;
    boot->buf = dfs_buf_new(&meta->journal->pool, DFS_FRAME_BULK_BYTES_MAX);
    DFS_ASSERT(boot->buf != NULL);
    dfs_list_init(&boot->carry);
    dfs_arena_init(&boot->arena, DFS_DECODE_BYTES_MAX);
    meta->boot = boot;
    meta_enter(meta, META_BOOTING, "start");
    meta->env.disk->submit(meta->env.ctx, &op);
}

static void carry_drop(struct meta_boot *boot)
{
    struct dfs_list *at = dfs_list_pop(&boot->carry);

    DFS_ASSERT(at != NULL);
    dfs_free(dfs_container_of(at, struct boot_carry, link));
}

void meta_boot_close(struct dfs_meta *meta)
{
    struct meta_boot *boot = meta->boot;

    if (boot == NULL)
        return;
    while (!dfs_list_empty(&boot->carry))
        carry_drop(boot);
    dfs_buf_unref(boot->buf);
    dfs_arena_close(&boot->arena);
    dfs_free(boot->segments);
    dfs_free(boot->checkpoints);
    dfs_free(boot->unfinished);
    dfs_free(boot);
    meta->boot = NULL;
}

static bool ends_with_tmp(const char *name)
{
    const size_t length = strlen(name);

    return length > 4 && strcmp(name + length - 4, ".tmp") == 0;
}

static int compare_numbers(const void *a, const void *b)
{
    const uint64_t left = *(const uint64_t *)a;
    const uint64_t right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

static int compare_segments(const void *a, const void *b)
{
    return compare_numbers(&((const struct boot_segment *)a)->number, &((const struct boot_segment *)b)->number);
}

/* A checkpoint that was never finished, or the note of a restore that is done. Nothing waits for the answer: a name that stays is met again at the
 * next start. */
static void remove_file(struct dfs_meta *meta, const char *name)
{
    const struct dfs_disk_op op = {.verb = DFS_DISK_REMOVE, .token = META_DISK_TOKEN(META_DISK_BOOT, 0), .name = name};

    meta->env.disk->submit(meta->env.ctx, &op);
}

static void on_list(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_boot *boot = meta->boot;

    boot->segments = dfs_alloc_zero_array((size_t)done->count, sizeof *boot->segments);
    boot->checkpoints = dfs_alloc_zero_array((size_t)done->count, sizeof *boot->checkpoints);
    boot->unfinished = dfs_alloc_zero_array((size_t)done->count, sizeof *boot->unfinished);
    for (uint64_t i = 0; i < done->count; i++) {
        const char *name = done->entries[i].name;
        uint64_t number;

        if (meta_segment_name_parse(name, &number))
            boot->segments[boot->segments_count++].number = number;
        else if (meta_checkpoint_name_parse(name, &number))
            boot->checkpoints[boot->checkpoints_count++] = number;
        else if (meta_mirror_name_parse(name, &number))
            meta_mirror_found(&meta->journal->mirror, number);
        else if (strncmp(name, "checkpoint-", 11) == 0 && ends_with_tmp(name))
            (void)snprintf(boot->unfinished[boot->unfinished_count++], sizeof *boot->unfinished, "%s", name);
        else if (strcmp(name, META_RESTORED_NAME) == 0)
            meta->restored = true;
        else if (strcmp(name, META_RESTORING_NAME) == 0)
            boot->half = true;
        else if (strcmp(name, META_UNCONFIRMED_NAME) == 0)
            meta->unconfirmed = true;
        else
            meta_following_found(meta, name);
    }
    boot->owner = dfs_directory_role(done->entries, done->count, DFS_ROLE_META);
    if (boot->segments_count > 1)
        qsort(boot->segments, boot->segments_count, sizeof *boot->segments, compare_segments);
    if (boot->checkpoints_count > 1)
        qsort(boot->checkpoints, boot->checkpoints_count, sizeof *boot->checkpoints, compare_numbers);
}

/* false: another role has files there, and the start has failed. */
static bool is_own_directory(struct dfs_meta *meta)
{
    char words[DFS_WORDS_BYTES_MAX];

    if (meta->boot->owner == DFS_ROLE_META || meta->boot->owner == DFS_ROLE_NONE)
        return true;
    dfs_directory_other(meta->boot->owner, DFS_ROLE_META, words);
    meta_fail(meta, DFS_WRONG_CLUSTER, words);
    return false;
}

/*
 * An empty directory is most often a disk that is not mounted. Served, it would be a cluster without files, whose data servers hold blocks of no file.
 * false: the start has failed.
 */
static bool may_begin_empty(struct dfs_meta *meta)
{
    if (!is_own_directory(meta))
        return false;
    if (meta->config.fresh_store)
        return true;
    meta_fail(meta, DFS_BAD_CONFIG,
              "no journal found in the data directory; mount the disk, or restore a backup (dfs meta "
              "restore). For a new cluster only: start once with --fresh-store");
    return false;
}

/* Heads -------------------------------------------------------------------------------------------------- */

static void head_next(struct dfs_meta *meta)
{
    struct meta_boot *boot = meta->boot;

    boot->phase = BOOT_HEADS;
    boot->offset = 0;
    if (boot->at < boot->segments_count) {
        /* The whole first batch may be needed for its checksum; a piece of this size holds any. */
        read_segment(meta, META_BATCH_BYTES_MAX);
        return;
    }
    boot->at = boot->checkpoints_count;
    checkpoint_next(meta);
}

static void on_head(struct dfs_meta *meta, const uint8_t *bytes, size_t count)
{
    struct boot_segment *segment = &meta->boot->segments[meta->boot->at];
    struct meta_batch batch;

    if (meta_batch_parse(bytes, count, META_MAGIC_JOURNAL, &batch) == META_BATCH_GOOD &&
        batch.segment == segment->number) {
        segment->epoch = batch.epoch;
        segment->own = batch.own;
    }
    meta->boot->at++;
    head_next(meta);
}

/* From which batch on a start later than `epoch` overrules: whatever follows in older segments is a tail that was cut. */
static uint64_t later_own(const struct meta_boot *boot, uint64_t epoch)
{
    uint64_t limit = UINT64_MAX;

    for (size_t i = boot->at + 1; i < boot->segments_count; i++) {
        if (boot->segments[i].epoch > epoch && boot->segments[i].own < limit)
            limit = boot->segments[i].own;
    }
    return limit;
}

/* Checkpoint --------------------------------------------------------------------------------------------- */

static bool moves_to_shared(const struct dfs_meta *meta)
{
    return meta->config.journal_move == DFS_META_MOVE_TO_SHARED && meta->boot->segments_count > 0;
}

static void found(struct dfs_meta *meta, uint64_t segment_more)
{
    const struct meta_boot *boot = meta->boot;
    uint64_t *numbers = dfs_alloc_zero_array(boot->segments_count + 1, sizeof *numbers);

    for (size_t i = 0; i < boot->segments_count; i++)
        numbers[i] = boot->segments[i].number;
    numbers[boot->segments_count] = segment_more;
    meta_checkpoint_found(meta, numbers, boot->segments_count + (segment_more != 0), boot->checkpoints,
                          boot->checkpoints_count, boot->loaded, boot->loaded_segment, boot->loaded_bytes);
    dfs_free(numbers);
}

static void read_mirror(struct dfs_meta *meta)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    meta_mirror_name(meta->journal->mirror.files[meta->boot->at], name);
    boot_read(meta, name, DFS_FRAME_BULK_BYTES_MAX);
}

/* A process that ended may have left batches in the page cache only, and this one will count them as synced. */
static void sync_mirror(struct dfs_meta *meta)
{
    char name[DFS_FILE_NAME_BYTES_MAX];
    const struct dfs_disk_op op = {.verb = DFS_DISK_CREATE,
                                   .token = META_DISK_TOKEN(META_DISK_BOOT, ++meta->boot->reads),
                                   .name = name,
                                   .reopens = true};

    meta_mirror_name(meta->journal->mirror.files[meta->boot->at], name);
    meta->boot->phase = BOOT_SYNCING;
    meta->env.disk->submit(meta->env.ctx, &op);
}

static void on_mirror_synced(struct dfs_meta *meta, enum dfs_status status)
{
    char name[DFS_FILE_NAME_BYTES_MAX];
    const struct dfs_disk_op op = {.verb = DFS_DISK_FORGET, .token = META_DISK_TOKEN(META_DISK_BOOT, 0), .name = name};

    meta_mirror_name(meta->journal->mirror.files[meta->boot->at], name);
    if (status == DFS_OK)
        meta->env.disk->submit(meta->env.ctx, &op);
    meta->boot->is_doubtful |= status != DFS_OK;
    meta->boot->phase = BOOT_MIRROR;
    read_mirror(meta);
}

/* Reads the next file of the mirror that can continue the state. After the last one this server is a standby. */
static void mirror_next(struct dfs_meta *meta)
{
    struct meta_mirror *mirror = &meta->journal->mirror;
    struct meta_boot *boot = meta->boot;
    const uint64_t last = meta_tail_last(meta->journal);

    boot->offset = 0;
    while (boot->at + 1 < mirror->files_count && mirror->files[boot->at + 1] <= meta_checkpoint_batch(meta))
        boot->at++;
    if (boot->at < mirror->files_count && mirror->files[boot->at] <= last + 1) {
        sync_mirror(meta);
        return;
    }
    meta_mirror_begin(mirror, last);
    if (boot->is_doubtful)
        mirror->doubt_end = last + 1;
    meta->reports->mirror_read(meta, boot->scan.expected, boot->needed, boot->bytes);
    meta_boot_close(meta);
}

/* The files have no tags, so the epochs must show that a batch belongs to this state. */
static bool mirror_fits(const struct dfs_meta *meta, const struct meta_batch *batch)
{
    const struct meta_epoch *in_force = meta_epochs_find(meta->epochs, meta->mark);
    const bool follows_tail = batch->number > meta->boot->scan.expected;
    const uint64_t epoch = follows_tail       ? meta_tail_position(meta->journal) >> 40
                           : in_force == NULL ? 0
                                              : in_force->number;

    return batch->epoch >= meta->epoch && (batch->number == batch->own ? epoch < batch->epoch : epoch == batch->epoch);
}

/* With the stream, a batch may never have been committed, unless a later one says so. false: the start has failed. */
static bool mirror_take(struct dfs_meta *meta, const struct meta_batch *batch, const uint8_t *bytes)
{
    struct meta_backlog *backlog = &meta->journal->backlog;
    struct meta_scan *scan = &meta->boot->scan;
    struct meta_batch applied;

    meta_backlog_add(backlog, bytes, meta_batch_room(batch->bytes));
    while (scan->expected <= batch->number && (scan->expected <= batch->synced || meta_earlier_precedes_stream(meta))) {
        if (!meta_replay_backlog(meta, &meta->boot->arena, scan->expected++, &applied))
            return false;
        meta->boot->bytes += meta_batch_room(applied.bytes);
    }
    meta_backlog_trim(backlog, scan->expected - 1, meta->journal->backlog_bytes);
    return true;
}

/* Damage ends the file and is no error: the shared journal, or the leader, has the rest. */
static void on_mirror(struct dfs_meta *meta, const uint8_t *bytes, size_t count)
{
    const struct meta_mirror *mirror = &meta->journal->mirror;
    struct meta_boot *boot = meta->boot;
    const uint64_t overruled = boot->at + 1 < mirror->files_count ? mirror->files[boot->at + 1] : UINT64_MAX;
    struct meta_batch batch;
    size_t at = 0;

    while (at < count && meta_batch_parse(bytes + at, count - at, META_MAGIC_JOURNAL, &batch) == META_BATCH_GOOD &&
           meta_batch_room(batch.bytes) <= count - at && batch.segment == 0 && batch.number < overruled) {
        const uint64_t next = meta_tail_last(meta->journal) + 1;

        if (batch.number > next || (batch.number == next && !mirror_fits(meta, &batch)))
            break;
        if (batch.number == next && !mirror_take(meta, &batch, bytes + at))
            return;
        at += meta_batch_room(batch.bytes);
    }
    boot->offset += at;
    if (at > 0 && count == boot->wanted) {
        read_mirror(meta);
        return;
    }
    boot->at++;
    mirror_next(meta);
}

/* The journal is shared. Its local copy is replayed first. */
static void shared_begin(struct dfs_meta *meta)
{
    struct meta_boot *boot = meta->boot;

    if (boot->segments_count > 0 && !moves_to_shared(meta)) {
        meta_fail(meta, DFS_BAD_CONFIG,
                  "\"journal\" is \"etcd\", but this data directory has a local journal; move it with: "
                  "dfs-meta --move-journal etcd");
        return;
    }
    if ((boot->loaded == 0 && !is_own_directory(meta)) || !meta_seal_check(meta))
        return;
    for (size_t i = 0; i < boot->unfinished_count; i++)
        remove_file(meta, boot->unfinished[i]);
    found(meta, 0);
    if (boot->scan.expected < META_SHARED_FIRST)
        boot->scan.expected = META_SHARED_FIRST;
    if (boot->loaded != 0 && boot->segments_count == 0)
        meta_checkpoint_batch_set(meta, boot->scan.expected);
    if (boot->scan.epoch_seen > meta->epoch)
        meta->epoch = boot->scan.epoch_seen;
    meta->moves_local_journal = moves_to_shared(meta) && meta->journal->mirror.files_count == 0;
    boot->at = 0;
    boot->bytes = 0;
    meta_backlog_reset(&meta->journal->backlog, boot->scan.expected);
    /* The process may have ended before the name of a file was durable, and the leader relies on what this server
     * reports. */
    if (boot->loaded != 0 || meta->journal->mirror.files_count > 0) {
        const struct dfs_disk_op op = {.verb = DFS_DISK_SYNC_DIR,
                                       .token = META_DISK_TOKEN(META_DISK_BOOT, ++boot->reads)};

        boot->phase = BOOT_NAMING;
        meta->env.disk->submit(meta->env.ctx, &op);
        return;
    }
    boot->phase = BOOT_MIRROR;
    mirror_next(meta);
}

static void segments_begin(struct dfs_meta *meta)
{
    struct meta_boot *boot = meta->boot;

    if (!meta_lead_is_alone(meta->lead) && !moves_to_shared(meta)) {
        shared_begin(meta);
        return;
    }

    boot->phase = BOOT_SEGMENTS;
    boot->at = 0;
    while (boot->at < boot->segments_count && boot->segments[boot->at].number < boot->loaded_segment)
        boot->at++;
    segment_next(meta);
}

/* The next older checkpoint, or the journal from its beginning. */
static void checkpoint_next(struct dfs_meta *meta)
{
    struct meta_boot *boot = meta->boot;

    boot->phase = BOOT_CHECKPOINT;
    boot->offset = 0;
    boot->chunk = 1;
    boot->records = 0;
    boot->scan = (struct meta_scan){.expected = 1};
    if (boot->at == 0) {
        segments_begin(meta);
        return;
    }
    boot->at--;
    read_checkpoint(meta);
}

/* Drops the part of a bad checkpoint that was loaded. */
static void checkpoint_bad(struct dfs_meta *meta)
{
    char words[DFS_WORDS_BYTES_MAX];
    char name[DFS_FILE_NAME_BYTES_MAX];

    meta_checkpoint_name(meta->boot->checkpoints[meta->boot->at], name);
    (void)snprintf(words, sizeof words, "%s is corrupt at byte %llu; falling back to an older checkpoint", name,
                   (unsigned long long)meta->boot->offset);
    dfs_trace_note(&meta->env, DFS_IO, words);
    DFS_MARK(&meta->env, JOURNAL_CHECKPOINT_SKIPPED);
    meta_state_clear(meta);
    checkpoint_next(meta);
}

static void checkpoint_loaded(struct dfs_meta *meta)
{
    struct meta_boot *boot = meta->boot;

    boot->loaded = boot->head.number;
    boot->loaded_segment = boot->head.segment;
    boot->scan = (struct meta_scan){.expected = boot->head.batch,
                                    .attested = boot->head.batch - 1,
                                    .epoch = boot->head.epoch,
                                    .epoch_seen = boot->head.epoch};
    segments_begin(meta);
}

/* Records of one piece. *ret_end: the last one was met. */
static enum dfs_status checkpoint_records(struct dfs_meta *meta, const uint8_t *bytes, size_t count, bool *ret_end)
{
    struct meta_boot *boot = meta->boot;
    struct dfs_rd r = dfs_rd_make(bytes, count);

    while (!dfs_rd_done(&r)) {
        enum meta_record_number number;
        union meta_any_record record;
        enum dfs_status status;

        dfs_arena_reset(&boot->arena);
        status = meta_record_decode(&r, &boot->arena, &number, &record);
        if (status == DFS_REFUSED)
            return status;
        if (status != DFS_OK || *ret_end || (boot->records == 0) != (number == META_RECORD_CHECKPOINT))
            return DFS_BAD_REQUEST;
        if (number == META_RECORD_CHECKPOINT) {
            if (record.checkpoint.number != boot->checkpoints[boot->at] || record.checkpoint.batch == 0)
                return DFS_BAD_REQUEST;
            boot->head = record.checkpoint;
            meta->epoch = record.checkpoint.epoch;
            meta->ns->sequence = record.checkpoint.sequence;
            if (!dfs_id_equal(&record.checkpoint.cluster, &meta->config.cluster))
                return DFS_WRONG_CLUSTER;
        } else if (number == META_RECORD_CHECKPOINT_END) {
            *ret_end = true;
            if (record.checkpoint_end.records != boot->records || record.checkpoint_end.number != boot->head.number)
                return DFS_BAD_REQUEST;
            if (record.checkpoint_end.sequence > meta->ns->sequence)
                meta->ns->sequence = record.checkpoint_end.sequence;
        } else {
            status = meta_apply(meta, number, &record);
            if (status != DFS_OK)
                return status;
        }
        boot->records++;
    }
    return DFS_OK;
}

static void on_checkpoint(struct dfs_meta *meta, const uint8_t *bytes, size_t count)
{
    struct meta_boot *boot = meta->boot;
    const uint64_t number = boot->checkpoints[boot->at];
    size_t at = 0;

    for (;;) {
        struct meta_batch batch;
        bool end = false;
        enum dfs_status status;
        const enum meta_batch_verdict verdict = meta_batch_parse(bytes + at, count - at, META_MAGIC_CHECKPOINT, &batch);

        if (verdict == META_BATCH_SHORT && count == boot->wanted && at > 0) {
            read_checkpoint(meta); /* the rest of this piece */
            return;
        }
        if (verdict != META_BATCH_GOOD || batch.number != boot->chunk || batch.segment != number) {
            checkpoint_bad(meta);
            return;
        }
        status = checkpoint_records(meta, bytes + at + META_BATCH_HEADER_BYTES, batch.bytes, &end);
        if (status == DFS_WRONG_CLUSTER) {
            meta_fail(meta, status, META_WORDS_ANOTHER_CLUSTER);
            return;
        }
        if (status == DFS_REFUSED) {
            meta_replay_newer(meta);
            return;
        }
        if (status != DFS_OK) {
            checkpoint_bad(meta);
            return;
        }
        if (end) {
            boot->needed = batch.synced;
            boot->loaded_bytes = boot->offset + meta_batch_room(batch.bytes);
            checkpoint_loaded(meta);
            return;
        }
        boot->chunk++;
        at += meta_batch_room(batch.bytes);
        boot->offset += meta_batch_room(batch.bytes);
        if (at >= count) {
            read_checkpoint(meta);
            return;
        }
    }
}

/* Segments ----------------------------------------------------------------------------------------------- */

static void carry_keep(struct meta_boot *boot, const struct meta_batch *batch, const uint8_t *records)
{
    struct boot_carry *carry = dfs_alloc(sizeof *carry + batch->bytes);

    carry->number = batch->number;
    carry->records = batch->records;
    carry->bytes = batch->bytes;
    memcpy(carry->at, records, batch->bytes);
    dfs_list_init(&carry->link);
    dfs_list_push(&boot->carry, &carry->link);
}

static void carry_attested(struct meta_boot *boot)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&boot->carry)) != NULL &&
           dfs_container_of(at, struct boot_carry, link)->number <= boot->scan.attested)
        carry_drop(boot);
}

/* false: the start has failed. */
static bool batch_take(struct dfs_meta *meta, const struct meta_batch *batch, const uint8_t *records)
{
    struct meta_boot *boot = meta->boot;
    const uint64_t segment = boot->segments[boot->at].number;
    char where[DFS_FILE_NAME_BYTES_MAX + 32];

    place_say(meta, segment, where);
    switch (meta_scan_batch(&boot->scan, batch, later_own(boot, batch->epoch))) {
    case META_SCAN_SKIP:
        carry_attested(boot);
        return true;
    case META_SCAN_DAMAGED:
        boot_fail(meta, DFS_IO,
                  "the journal is corrupt; restore a backup (dfs meta restore). The corruption was detected at",
                  segment);
        return false;
    case META_SCAN_APPLY:
        break;
    }
    if (!meta_replay_records(meta, &boot->arena, records, batch->bytes, where))
        return false;
    carry_keep(boot, batch, records);
    carry_attested(boot);
    return true;
}

static void boot_open(struct dfs_meta *meta)
{
    struct meta_boot *boot = meta->boot;
    const struct meta_scan *scan = &boot->scan;
    const uint64_t last = boot->segments_count == 0 ? 0 : boot->segments[boot->segments_count - 1].number;
    uint64_t carried = 0;

    if (boot->checkpoints_count > 0 && boot->loaded == 0 && scan->expected == 1) {
        meta_fail(meta, DFS_IO,
                  "all metadata checkpoints are corrupt, and the older journal files that could replace them are gone; "
                  "restore a backup (dfs meta restore)");
        return;
    }
    const bool is_mirror = meta->journal->mirror.files_count > 0 && boot->segments_count == 0;

    if (boot->loaded == 0 && scan->expected == 1 && !is_mirror && !may_begin_empty(meta))
        return;
    if (!meta_lead_is_alone(meta->lead)) {
        shared_begin(meta);
        return;
    }
    if (meta->restored && boot->loaded_segment != 0 && boot->segments_count == 0) {
        meta_fail(meta, DFS_IO,
                  "the journal of changes since the last metadata checkpoint is missing; restore another "
                  "backup");
        return;
    }
    /* After a restore it goes on with the state of the checkpoint: the shared journal is lost. */
    if (is_mirror || (boot->loaded != 0 && boot->loaded_segment == 0 && boot->segments_count == 0 && !meta->restored)) {
        meta_fail(meta, DFS_BAD_CONFIG,
                  "this data directory belongs to a metadata server whose journal is in etcd; set \"journal\": "
                  "\"etcd\", or move the journal here (dfs-meta --move-journal local)");
        return;
    }
    if (!meta_seal_check(meta)) /* before the first write, at which --check-config stops */
        return;
    for (size_t i = 0; i < boot->unfinished_count; i++)
        remove_file(meta, boot->unfinished[i]);
    meta_mirror_trim(&meta->journal->mirror, UINT64_MAX); /* the journal was moved to this directory */
    if (scan->epoch_seen > meta->epoch)
        meta->epoch = scan->epoch_seen;
    DFS_ASSERT(scan->epoch <= meta->epoch);
    meta->epoch++;
    dfs_list_each(at, &boot->carry) carried++;
    DFS_ASSERT(scan->expected > carried);
    meta->recovered = scan->epoch << 40 | (scan->expected - 1);
    meta_journal_open(meta->journal, meta->epoch, scan->expected - carried, scan->expected, last + 1,
                      meta_segment_reserve(meta));
    meta->journal->bytes_since = boot->bytes;
    dfs_list_each(at, &boot->carry)
    {
        const struct boot_carry *carry = dfs_container_of(at, struct boot_carry, link);

        DFS_MARK(&meta->env, JOURNAL_TAIL_CARRIED);
        meta_journal_carry(meta->journal, carry->at, carry->bytes, carry->records);
    }
    found(meta, last + 1);
    boot->phase = BOOT_OPENING;
    meta_enter(meta, META_OPENING, "disk");
    meta_epoch_begin(meta);
}

static void segment_next(struct dfs_meta *meta)
{
    struct meta_boot *boot = meta->boot;

    boot->extent = (struct meta_stored_file){0};
    boot->offset = 0;
    if (boot->at < boot->segments_count)
        read_segment(meta, DFS_FRAME_BULK_BYTES_MAX);
    else
        boot_open(meta);
}

/* A piece of a segment, beginning at a batch or, behind a bad one, at any sector. */
static void on_segment(struct dfs_meta *meta, const uint8_t *bytes, size_t count)
{
    struct meta_boot *boot = meta->boot;
    const bool last = count < boot->wanted;
    size_t at = 0;

    while (at < count) {
        struct meta_batch batch;
        const enum meta_batch_verdict verdict = meta_batch_parse(bytes + at, count - at, META_MAGIC_JOURNAL, &batch);

        if (verdict == META_BATCH_SHORT && !last && at > 0)
            break; /* read again from here */
        if (verdict == META_BATCH_GOOD && batch.segment == boot->segments[boot->at].number) {
            if (!batch_take(meta, &batch, bytes + at + META_BATCH_HEADER_BYTES))
                return;
            boot->bytes += meta_batch_room(batch.bytes);
            at += meta_batch_room(batch.bytes);
            boot->offset += meta_batch_room(batch.bytes);
            boot->extent.end = boot->offset;
            boot->extent.valid_bytes += meta_batch_room(batch.bytes);
            continue;
        }
        /* No valid batch here. A later one may still show that there was one. */
        at += META_SECTOR_BYTES;
        boot->offset += META_SECTOR_BYTES;
    }
    if (last) {
        boot->extent.number = boot->segments[boot->at].number;
        meta_reread_add_segment(meta, &meta->presence->reread, boot->extent);
        boot->at++;
        segment_next(meta);
        return;
    }
    read_segment(meta, DFS_FRAME_BULK_BYTES_MAX);
}

/* Answers ------------------------------------------------------------------------------------------------ */

/* The file may be intact, and have the only copy of acknowledged changes. A standby would soon replace it. */
static void fail_unreadable(struct dfs_meta *meta)
{
    const struct meta_boot *boot = meta->boot;
    char name[DFS_FILE_NAME_BYTES_MAX];
    char words[DFS_WORDS_BYTES_MAX];

    if (boot->phase == BOOT_MIRROR)
        meta_mirror_name(meta->journal->mirror.files[boot->at], name);
    else
        meta_checkpoint_name(boot->checkpoints[boot->at], name);
    (void)snprintf(words, sizeof words,
                   "cannot read %.40s in the data directory; check the disk. If the error persists while another "
                   "metadata server is the leader, delete that file",
                   name);
    meta_fail(meta, DFS_IO, words);
}

static void on_read_failed(struct dfs_meta *meta, enum dfs_status status)
{
    struct meta_boot *boot = meta->boot;
    const bool is_of_standby =
        boot->phase == BOOT_MIRROR || (boot->phase == BOOT_CHECKPOINT && !meta_lead_is_alone(meta->lead));

    if (is_of_standby && status != DFS_NOT_FOUND) {
        fail_unreadable(meta);
        return;
    }
    if (boot->phase == BOOT_CHECKPOINT) {
        checkpoint_bad(meta);
        return;
    }
    if (boot->phase == BOOT_MIRROR) {
        on_mirror(meta, boot->buf->bytes, 0);
        return;
    }
    boot_fail(meta, status == DFS_NOT_FOUND ? DFS_IO : status, "cannot read the journal",
              boot->segments[boot->at].number);
}

void meta_boot_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_boot *boot = meta->boot;
    const size_t count = (size_t)done->count;

    if (boot == NULL || done->token != META_DISK_TOKEN(META_DISK_BOOT, boot->reads))
        return;
    if (done->status != DFS_OK && boot->phase != BOOT_SYNCING) {
        if (boot->phase == BOOT_LISTING)
            meta_fail(meta, done->status, "cannot list the journal directory");
        else if (boot->phase == BOOT_NAMING)
            meta_fail(meta, done->status, "cannot sync the journal directory");
        else
            on_read_failed(meta, done->status);
        return;
    }
    switch (boot->phase) {
    case BOOT_LISTING:
        on_list(meta, done);
        if (boot->half)
            meta_fail(meta, DFS_BAD_CONFIG,
                      "a restore into this directory did not finish; run the same dfs meta restore command again");
        else
            head_next(meta);
        return;
    case BOOT_HEADS:
        on_head(meta, boot->buf->bytes, count);
        return;
    case BOOT_CHECKPOINT:
        on_checkpoint(meta, boot->buf->bytes, count);
        return;
    case BOOT_SEGMENTS:
        on_segment(meta, boot->buf->bytes, count);
        return;
    case BOOT_NAMING:
        boot->phase = BOOT_MIRROR;
        mirror_next(meta);
        return;
    case BOOT_SYNCING:
        on_mirror_synced(meta, done->status);
        return;
    case BOOT_MIRROR:
        on_mirror(meta, boot->buf->bytes, count);
        return;
    case BOOT_OPENING:
        return;
    }
}

void meta_boot_served(struct dfs_meta *meta)
{
    if (meta->restored)
        remove_file(meta, META_RESTORED_NAME);
}

void meta_boot_on_synced(struct dfs_meta *meta)
{
    if (meta->boot == NULL || meta->boot->phase != BOOT_OPENING || !meta_journal_is_synced(meta->journal))
        return;
    meta_boot_close(meta);
    if (meta_replay_end(meta))
        meta_enter(meta, META_SERVING, "disk");
}
