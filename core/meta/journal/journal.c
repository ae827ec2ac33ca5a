#include "core/meta/journal/journal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/meta/journal/shared.h"
#include "core/meta/journal/streamed.h"

#include <string.h>

/* First room of the open batch; most batches are smaller. */
#define OPEN_ROOM_FIRST 8192

/* How long written batches may wait for their sync, so that one sync serves many. A power cut takes back much more of asynchronous data. */
#define REST_NS (20 * DFS_MILLISECONDS)

/* A sync that also has to record a new file size takes twice as long, so a busy segment grows in steps of zeros. */
#define ZEROS_FROM_BYTES (128 * 1024)
#define ZEROS_BYTES (128 * 1024)

/* Scan --------------------------------------------------------------------------------------------------- */

enum meta_scan_verdict meta_scan_batch(struct meta_scan *scan, const struct meta_batch *batch, uint64_t limit)
{
    if (batch->epoch > scan->epoch_seen)
        scan->epoch_seen = batch->epoch;
    if (batch->number >= limit)
        return META_SCAN_SKIP; /* a later start has cut the tail here and gone on by itself */
    if (batch->epoch > scan->epoch && batch->own < scan->expected)
        /* the same, but the segment that shows it could not be read, and the cut tail was applied */
        return META_SCAN_DAMAGED;
    if (batch->synced >= scan->expected)
        return META_SCAN_DAMAGED;
    if (batch->synced > scan->attested)
        scan->attested = batch->synced;
    if (batch->number != scan->expected)
        return META_SCAN_SKIP; /* known from the checkpoint or an older segment, or behind a torn one */
    scan->expected++;
    scan->epoch = batch->epoch;
    return META_SCAN_APPLY;
}

/* Tokens: what the operation was, and the flight or segment it belonged to, so that a stale answer matches nothing */

enum operation { OPERATION_CREATE = 1, OPERATION_NAME, OPERATION_WRITE, OPERATION_SYNC, OPERATION_ZEROS };

#define OPERATION_SHIFT 52
#define OPERATION_KEY (((uint64_t)1 << OPERATION_SHIFT) - 1)

static uint64_t token_make(enum operation operation, uint64_t key)
{
    return META_DISK_TOKEN(META_DISK_JOURNAL, (uint64_t)operation << OPERATION_SHIFT | (key & OPERATION_KEY));
}

/* Init and close ----------------------------------------------------------------------------------------- */

void meta_journal_init(struct meta_journal *journal, const struct dfs_env *env, uint32_t records_max)
{
    *journal = (struct meta_journal){
        .env = env, .records_max = records_max == 0 ? 1 : records_max, .number_next = 1, .shared.again_at = DFS_NEVER};
    dfs_buf_pool_init(&journal->pool, META_JOURNAL_BYTES_MAX);
    meta_mirror_init(&journal->mirror, env, META_DISK_TOKEN(META_DISK_MIRROR, 0));
    meta_backlog_reset(&journal->backlog, 1);
    dfs_list_init(&journal->sealed);
    dfs_list_init(&journal->flight);
    journal->open_count = META_BATCH_HEADER_BYTES;
}

static void bufs_drop(struct dfs_list *list)
{
    struct dfs_list *at;

    while ((at = dfs_list_pop(list)) != NULL)
        dfs_buf_unref(dfs_container_of(at, struct dfs_buf, link));
}

void meta_journal_close(struct meta_journal *journal)
{
    if (journal->env == NULL)
        return; /* zeroed */
    meta_shared_close(journal);
    meta_mirror_close(&journal->mirror);
    meta_backlog_close(&journal->backlog);
    bufs_drop(&journal->sealed);
    bufs_drop(&journal->flight);
    dfs_buf_unref(journal->zeros);
    dfs_buf_pool_close(&journal->pool);
    dfs_free(journal->open);
    *journal = (struct meta_journal){0};
}

static void segment_create(struct meta_journal *journal, struct meta_segment *segment, uint64_t number,
                           uint64_t reserve_bytes)
{
    const struct dfs_disk_op op = {.verb = DFS_DISK_CREATE,
                                   .token = token_make(OPERATION_CREATE, number),
                                   .name = segment->name,
                                   .length = reserve_bytes};

    *segment = (struct meta_segment){.phase = META_SEGMENT_CREATING, .number = number};
    meta_segment_name(number, segment->name);
    journal->env->disk->submit(journal->env->ctx, &op);
}

void meta_journal_open(struct meta_journal *journal, uint64_t epoch, uint64_t first, uint64_t own, uint64_t segment,
                       uint64_t reserve_bytes)
{
    DFS_ASSERT(journal->segment.phase == META_SEGMENT_NONE && first > 0 && own >= first);
    journal->epoch = epoch;
    journal->own = own;
    journal->number_next = first;
    journal->synced = first - 1;
    segment_create(journal, &journal->segment, segment, reserve_bytes);
}

/* Append ------------------------------------------------------------------------------------------------- */

static void open_reserve(struct meta_journal *journal, size_t bytes)
{
    if (journal->open_count + bytes <= journal->open_room)
        return;
    size_t room = journal->open_room == 0 ? OPEN_ROOM_FIRST : journal->open_room;

    while (room < journal->open_count + bytes)
        room *= 2;
    journal->open = dfs_realloc_array(journal->open, room, 1);
    journal->open_room = room;
}

/* The open batch gets its number and waits for the disk. Its header is written when it leaves: then it is
 * known what is synced. */
static void open_seal(struct meta_journal *journal)
{
    struct dfs_buf *buf;

    if (journal->open_records == 0)
        return;
    buf = dfs_buf_new_forced(&journal->pool, meta_batch_room(journal->open_count - META_BATCH_HEADER_BYTES));
    memcpy(buf->bytes + META_BATCH_HEADER_BYTES, journal->open + META_BATCH_HEADER_BYTES,
           journal->open_count - META_BATCH_HEADER_BYTES);
    buf->count = journal->open_count;
    const struct meta_batch batch = {.magic = META_MAGIC_JOURNAL,
                                     .number = journal->number_next,
                                     .bytes = (uint32_t)(journal->open_count - META_BATCH_HEADER_BYTES),
                                     .records = journal->open_records};

    meta_batch_note(&batch, buf->bytes);
    dfs_list_push(&journal->sealed, &buf->link);
    journal->number_next++;
    journal->batches++;
    journal->open_count = META_BATCH_HEADER_BYTES;
    journal->open_records = 0;
}

static void make_room(struct meta_journal *journal, size_t bytes)
{
    if (journal->open_records >= journal->records_max || journal->open_count + bytes > META_BATCH_BYTES_MAX)
        open_seal(journal);
}

void meta_journal_group(struct meta_journal *journal)
{
    if (!journal->joins_groups)
        make_room(journal, META_GROUP_BYTES_MAX);
}

void meta_journal_join_groups(struct meta_journal *journal, bool joins)
{
    static_assert(META_BATCH_HEADER_BYTES + META_JOINED_GROUPS * META_GROUP_BYTES_MAX <= META_BATCH_BYTES_MAX,
                  "they fit in one batch");
    if (joins)
        make_room(journal, (size_t)META_JOINED_GROUPS * META_GROUP_BYTES_MAX);
    journal->joins_groups = joins;
}

void meta_journal_append(struct meta_journal *journal, enum meta_record_number number, const void *record)
{
    const size_t bytes = meta_record_bytes(number, record);

    if (journal->failed)
        return; /* the machine has stopped serving; nothing more is promised */
    if (journal->open_count + bytes > META_BATCH_BYTES_MAX)
        open_seal(journal); /* pages of blocks: they may lie in batches before their file's */
    open_reserve(journal, bytes);
    struct dfs_wr w = dfs_wr_make(journal->open + journal->open_count, bytes);

    meta_record_encode(number, record, &w);
    DFS_ASSERT(!w.bad && w.at == w.end);
    journal->open_count += bytes;
    journal->open_records++;
    journal->records++;
}

void meta_journal_carry(struct meta_journal *journal, const uint8_t *records, size_t bytes, uint32_t count)
{
    DFS_ASSERT(journal->open_records == 0 && count > 0);
    open_reserve(journal, bytes);
    memcpy(journal->open + journal->open_count, records, bytes);
    journal->open_count += bytes;
    journal->open_records = count;
    journal->records += count;
    open_seal(journal);
}

/* Flight: write all that is sealed, sync once, land ------------------------------------------------------ */

/* A sealed batch carries its number; the rest of the header comes when it is written. */
static uint64_t sealed_number(const struct dfs_buf *buf)
{
    struct meta_batch batch;

    meta_batch_noted(buf->bytes, &batch);
    return batch.number;
}

static void batch_write(struct meta_journal *journal, struct dfs_buf *buf, bool sync_follows)
{
    const struct meta_batch batch = meta_journal_header(journal, buf);
    const size_t padded = meta_batch_seal(&batch, buf->bytes, buf->capacity);
    const struct dfs_disk_op op = {.verb = DFS_DISK_WRITE,
                                   .token = token_make(OPERATION_WRITE, journal->flight_number),
                                   .name = journal->segment.name,
                                   .buf = buf,
                                   .offset = journal->segment.offset,
                                   .length = padded,
                                   .sync_follows = sync_follows};

    DFS_ASSERT(batch.number > journal->synced);
    journal->env->disk->submit(journal->env->ctx, &op);
    journal->flight_writes++;
    journal->flight_last = batch.number;
    journal->segment.offset += padded;
}

/* The flight's batches, where they belong; again the same bytes, since nothing was synced meanwhile. */
static void flight_write(struct meta_journal *journal)
{
    journal->flight_number++;
    journal->segment.offset = journal->flight_offset;
    dfs_list_each(at, &journal->flight) batch_write(journal, dfs_container_of(at, struct dfs_buf, link), false);
}

static void flight_sync(struct meta_journal *journal)
{
    const struct dfs_disk_op op = {.verb = DFS_DISK_SYNC,
                                   .token = token_make(OPERATION_SYNC, journal->flight_number),
                                   .name = journal->segment.name};

    journal->flight_syncing = true;
    journal->env->disk->submit(journal->env->ctx, &op);
}

/* The flight is written, and its sync has not begun. */
static bool flight_rests(const struct meta_journal *journal)
{
    return !dfs_list_empty(&journal->flight) && !meta_journal_is_shared(journal) && journal->flight_writes == 0 &&
           !journal->flight_syncing && !journal->blocked;
}

/* Later batches overwrite them. That is safe, because none is written until all writes of the flight have ended. */
static void zeros_write(struct meta_journal *journal)
{
    struct meta_segment *segment = &journal->segment;

    if (segment->offset < ZEROS_FROM_BYTES || segment->offset <= segment->zeroed_to)
        return;
    if (journal->zeros == NULL) {
        journal->zeros = dfs_buf_new(&journal->pool, ZEROS_BYTES);
        if (journal->zeros == NULL)
            return;
        memset(journal->zeros->bytes, 0, ZEROS_BYTES);
    }
    const struct dfs_disk_op op = {.verb = DFS_DISK_WRITE,
                                   .token = token_make(OPERATION_ZEROS, journal->flight_number),
                                   .name = segment->name,
                                   .buf = journal->zeros,
                                   .offset = segment->offset,
                                   .length = ZEROS_BYTES};

    journal->env->disk->submit(journal->env->ctx, &op);
    journal->flight_writes++;
    segment->zeroed_to = segment->offset + ZEROS_BYTES;
}

/* Writes what is sealed behind the batches of the flight. */
static void flight_grow(struct meta_journal *journal, bool may_rest)
{
    const uint64_t from = journal->segment.offset;
    struct dfs_list *at;

    while ((at = dfs_list_pop(&journal->sealed)) != NULL) {
        dfs_list_push(&journal->flight, at);
        batch_write(journal, dfs_container_of(at, struct dfs_buf, link), !may_rest && dfs_list_empty(&journal->sealed));
    }
    journal->bytes_written += journal->segment.offset - from;
    journal->bytes_since += journal->segment.offset - from;
    zeros_write(journal);
}

static void flight_begin(struct meta_journal *journal, dfs_time_ns now, bool may_rest)
{
    if (meta_journal_is_shared(journal)) {
        dfs_list_move_all(&journal->flight, &journal->sealed);
        if (meta_lead_streams(journal->lead))
            meta_streamed_send(journal);
        else
            meta_shared_send(journal);
        return;
    }
    journal->flight_number++;
    journal->flight_offset = journal->segment.offset;
    journal->rest_until = dfs_time_add(now, REST_NS);
    flight_grow(journal, may_rest);
}

dfs_time_ns meta_journal_flush(struct meta_journal *journal, dfs_time_ns now, bool may_rest)
{
    if (journal->failed || journal->is_paused || journal->segment.phase != META_SEGMENT_READY)
        return DFS_NEVER;
    if (dfs_list_empty(&journal->flight) || flight_rests(journal)) {
        open_seal(journal);
        if (!dfs_list_empty(&journal->flight))
            flight_grow(journal, may_rest);
        else if (!dfs_list_empty(&journal->sealed))
            flight_begin(journal, now, may_rest);
    }
    journal->may_rest = may_rest && now < journal->rest_until && journal->coming.phase == META_SEGMENT_NONE;
    if (flight_rests(journal) && !journal->may_rest)
        flight_sync(journal);
    return flight_rests(journal) ? journal->rest_until : DFS_NEVER;
}

static void flight_land(struct meta_journal *journal)
{
    journal->flight_syncing = false;
    journal->synced = journal->flight_last;
    bufs_drop(&journal->flight);
}

/* What the disk says ------------------------------------------------------------------------------------- */

static bool journal_fail(struct meta_journal *journal)
{
    journal->failed = true;
    return true;
}

static void segment_name_sync(struct meta_journal *journal, struct meta_segment *segment)
{
    const struct dfs_disk_op op = {.verb = DFS_DISK_SYNC_DIR, .token = token_make(OPERATION_NAME, segment->number)};

    segment->phase = META_SEGMENT_NAMING;
    journal->env->disk->submit(journal->env->ctx, &op);
}

/* An answer about the making of a segment. When a new segment cannot be made, the present one goes on. */
static bool segment_on_disk(struct meta_journal *journal, struct meta_segment *segment,
                            const struct dfs_disk_done *done)
{
    if (done->status != DFS_OK) {
        if (segment == &journal->segment && done->status == DFS_NO_SPACE && done->verb == DFS_DISK_CREATE) {
            DFS_MARK(journal->env, JOURNAL_START_WITHOUT_SPACE);
            journal->blocked = true;
            return false;
        }
        if (segment == &journal->segment)
            return journal_fail(journal);
        segment->phase = META_SEGMENT_NONE;
        return false;
    }
    if (segment->phase == META_SEGMENT_CREATING && done->verb == DFS_DISK_CREATE)
        segment_name_sync(journal, segment);
    else if (segment->phase == META_SEGMENT_NAMING && done->verb == DFS_DISK_SYNC_DIR)
        segment->phase = META_SEGMENT_READY;
    return false;
}

static bool flight_on_disk(struct meta_journal *journal, const struct dfs_disk_done *done, bool is_optional)
{
    const bool is_full = done->verb == DFS_DISK_WRITE && done->status == DFS_NO_SPACE;
    const bool is_displaced = done->verb == DFS_DISK_SYNC && done->status == DFS_NOT_FOUND;

    if (done->status != DFS_OK && !is_full && !is_displaced)
        return journal_fail(journal); /* a failed sync is never retried: what is on the disk is unknown */
    if (done->verb == DFS_DISK_WRITE && journal->flight_writes > 0) {
        if (is_full && !is_optional) {
            DFS_MARK(journal->env, JOURNAL_WRITE_WITHOUT_SPACE);
            journal->blocked = true;
        }
        if (--journal->flight_writes == 0 && !journal->blocked) {
            journal->written = journal->flight_last;
            if (!journal->may_rest)
                flight_sync(journal);
        }
        return false;
    }
    if (done->verb == DFS_DISK_SYNC && journal->flight_syncing) {
        journal->displaced = is_displaced;
        flight_land(journal);
        return true;
    }
    return false;
}

bool meta_journal_on_disk(struct meta_journal *journal, const struct dfs_disk_done *done)
{
    const uint64_t rest = done->token & ((UINT64_C(1) << 56) - 1);
    const uint64_t key = rest & OPERATION_KEY;

    if (journal->failed)
        return false;
    switch ((enum operation)(rest >> OPERATION_SHIFT)) {
    case OPERATION_CREATE:
    case OPERATION_NAME:
        if (journal->segment.number == key)
            return segment_on_disk(journal, &journal->segment, done);
        if (journal->coming.number == key)
            return segment_on_disk(journal, &journal->coming, done);
        return false;
    case OPERATION_WRITE:
    case OPERATION_SYNC:
        return key == journal->flight_number && flight_on_disk(journal, done, false);
    case OPERATION_ZEROS:
        return key == journal->flight_number && flight_on_disk(journal, done, true);
    }
    return false;
}

void meta_journal_retry(struct meta_journal *journal)
{
    if (!journal->blocked || journal->flight_writes > 0)
        return;
    journal->blocked = false;
    if (journal->segment.phase == META_SEGMENT_CREATING)
        segment_create(journal, &journal->segment, journal->segment.number,
                       0); /* without a reserve, which may be too much */
    else
        flight_write(journal);
}

/* The next segment --------------------------------------------------------------------------------------- */

void meta_journal_rotate(struct meta_journal *journal, uint64_t reserve_bytes)
{
    uint64_t number;

    if (journal->failed || journal->coming.phase != META_SEGMENT_NONE)
        return;
    if (meta_journal_is_shared(journal)) { /* it has no segments */
        journal->coming.phase = META_SEGMENT_READY;
        return;
    }
    /* A number whose creation failed is not tried again: the name may lie there, half made. */
    number = journal->coming.number > journal->segment.number ? journal->coming.number : journal->segment.number;
    segment_create(journal, &journal->coming, number + 1, reserve_bytes);
}

bool meta_journal_can_switch(const struct meta_journal *journal)
{
    return !journal->failed && journal->coming.phase == META_SEGMENT_READY && dfs_list_empty(&journal->flight);
}

uint64_t meta_journal_switch(struct meta_journal *journal)
{
    const struct dfs_disk_op op = {
        .verb = DFS_DISK_FORGET, .token = META_DISK_TOKEN(META_DISK_JOURNAL, 0), .name = journal->segment.name};
    struct dfs_list *at = dfs_list_first(&journal->sealed);

    DFS_ASSERT(meta_journal_can_switch(journal));
    if (meta_journal_is_shared(journal)) {
        journal->segment.offset = 0;
    } else {
        journal->env->disk->submit(journal->env->ctx, &op);
        journal->segment = journal->coming;
    }
    journal->coming.phase = META_SEGMENT_NONE;
    journal->displaced = false;
    journal->bytes_since = 0;
    const uint64_t first =
        at == NULL ? journal->number_next : sealed_number(dfs_container_of(at, struct dfs_buf, link));

    DFS_ASSERT(first == journal->synced + 1);
    return first;
}
