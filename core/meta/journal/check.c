#include "core/meta/journal/check.h"

#include "core/base/mem.h"
#include "core/meta/journal/journal.h"

#include <string.h>

bool dfs_journal_check_begin(struct dfs_journal_check *check, const char *name)
{
    *check = (struct dfs_journal_check){.magic = META_MAGIC_JOURNAL};
    if (meta_checkpoint_name_parse(name, &check->number))
        *check = (struct dfs_journal_check){.magic = META_MAGIC_CHECKPOINT, .number = check->number, .next = 1};
    else if (!meta_segment_name_parse(name, &check->number))
        return false;
    check->held = dfs_alloc(META_BATCH_BYTES_MAX);
    return true;
}

/* Tells whether the last record of the batch ends a checkpoint. */
static bool ends_checkpoint(const uint8_t *records, size_t count)
{
    struct dfs_rd r = dfs_rd_make(records, count);
    uint64_t number = 0;

    while (!dfs_rd_done(&r) && !r.bad) {
        number = dfs_rd_be(&r, 2);
        (void)dfs_rd_bytes(&r, (size_t)dfs_rd_be(&r, 4));
    }
    return number == META_RECORD_CHECKPOINT_END && !r.bad;
}

static uint64_t shared_first(const uint8_t *records, size_t count)
{
    struct dfs_rd r = dfs_rd_make(records, count);
    enum meta_record_number number;
    union meta_any_record record;

    if (count < 2 || (records[0] << 8 | records[1]) != META_RECORD_CHECKPOINT ||
        meta_record_decode(&r, NULL, &number, &record) != DFS_OK)
        return 0;
    return record.checkpoint.segment == 0 ? record.checkpoint.batch : 0;
}

/* Checks the batch at the start of these bytes and returns its length. 0: more bytes are needed, or the file is bad. */
static size_t take_batch(struct dfs_journal_check *check, const uint8_t *bytes, size_t count)
{
    struct meta_batch batch;
    const enum meta_batch_verdict verdict = meta_batch_parse(bytes, count, check->magic, &batch);

    if (verdict == META_BATCH_SHORT && count < META_BATCH_BYTES_MAX)
        return 0;
    if (verdict != META_BATCH_GOOD || batch.segment != check->number || check->ended ||
        (check->next != 0 && batch.number != check->next)) {
        check->bad = true;
        return 0;
    }
    if (count < meta_batch_room(batch.bytes))
        return 0;
    check->ended =
        check->magic == META_MAGIC_CHECKPOINT && ends_checkpoint(bytes + META_BATCH_HEADER_BYTES, batch.bytes);
    if (check->magic == META_MAGIC_CHECKPOINT && batch.number == 1)
        check->first = shared_first(bytes + META_BATCH_HEADER_BYTES, batch.bytes);
    if (check->ended)
        check->needed = batch.synced;
    if (check->on_records != NULL)
        check->on_records(check->ctx, bytes + META_BATCH_HEADER_BYTES, batch.bytes);
    check->next = batch.number + 1;
    return meta_batch_room(batch.bytes);
}

void dfs_journal_check_take(struct dfs_journal_check *check, const uint8_t *bytes, size_t count)
{
    while (count > 0 && !check->bad) {
        const size_t room = META_BATCH_BYTES_MAX - check->held_count;
        const size_t part = count < room ? count : room;
        size_t at = 0;
        size_t taken;

        memcpy(check->held + check->held_count, bytes, part);
        check->held_count += part;
        bytes += part;
        count -= part;
        while (at < check->held_count && (taken = take_batch(check, check->held + at, check->held_count - at)) > 0)
            at += taken;
        check->held_count -= at;
        memmove(check->held, check->held + at, check->held_count);
    }
}

bool dfs_journal_check_end(struct dfs_journal_check *check)
{
    const bool whole = !check->bad && check->held_count == 0 && (check->ended || check->magic == META_MAGIC_JOURNAL);

    dfs_free(check->held);
    check->held = NULL;
    return whole;
}
