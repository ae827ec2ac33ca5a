#include "core/meta/journal/reader.h"

#include "core/env/marks.h"

#include <string.h>

/* Taken from the backlog at a time, unless one batch is larger. */
#define SPAN_BYTES ((size_t)256 * 1024)

void meta_reader_release(struct meta_reader *reader)
{
    dfs_buf_unref(reader->buf);
    reader->buf = NULL;
}

static enum meta_read submit(struct meta_reader *reader, const struct meta_journal *journal)
{
    char name[DFS_FILE_NAME_BYTES_MAX];
    const struct dfs_disk_op op = {.verb = DFS_DISK_READ,
                                   .token = reader->token,
                                   .name = name,
                                   .buf = reader->buf,
                                   .offset = reader->offset,
                                   .length = DFS_FRAME_BULK_BYTES_MAX};

    meta_mirror_name(reader->file, name);
    reader->is_waiting = true;
    journal->env->disk->submit(journal->env->ctx, &op);
    return META_READ_WAITS;
}

enum meta_read meta_reader_read(struct meta_reader *reader, struct meta_journal *journal, uint64_t first, uint64_t last)
{
    DFS_ASSERT(!reader->is_waiting && first <= last);
    meta_reader_release(reader);
    reader->first = first;
    reader->last = last;
    if (meta_backlog_has(&journal->backlog, first)) {
        struct meta_batch batch;

        reader->start = 0;
        reader->count = meta_backlog_span(&journal->backlog, first, &reader->last, SPAN_BYTES);
        reader->buf = dfs_buf_new_forced(&journal->pool, reader->count);
        memcpy(reader->buf->bytes, meta_backlog_at(&journal->backlog, first, &batch), reader->count);
        return META_READ_DONE;
    }
    const uint64_t file = meta_mirror_file_of(&journal->mirror, first);

    if (file == 0)
        return META_READ_MISSING;
    if (file != reader->file || first <= reader->passed) {
        reader->file = file;
        reader->offset = 0;
        reader->passed = file - 1;
    }
    reader->buf = dfs_buf_new_forced(&journal->pool, DFS_FRAME_BULK_BYTES_MAX);
    return submit(reader, journal);
}

/* Whether these bytes begin with the next batch of the file, and that is wanted and not overruled by a later file. */
static bool continues(const struct meta_reader *reader, const struct meta_journal *journal, size_t at, size_t count,
                      struct meta_batch *ret_batch)
{
    return at < count &&
           meta_batch_parse(reader->buf->bytes + at, count - at, META_MAGIC_JOURNAL, ret_batch) == META_BATCH_GOOD &&
           meta_batch_room(ret_batch->bytes) <= count - at && ret_batch->number == reader->passed + 1 &&
           ret_batch->number <= reader->last && ret_batch->number < journal->backlog.first &&
           meta_mirror_file_of(&journal->mirror, ret_batch->number) == reader->file;
}

enum meta_read meta_reader_on_disk(struct meta_reader *reader, const struct meta_journal *journal,
                                   const struct dfs_disk_done *done)
{
    const size_t count = done->status == DFS_OK ? (size_t)done->count : 0;
    struct meta_batch batch;
    size_t at = 0;

    DFS_ASSERT(reader->is_waiting);
    reader->is_waiting = false;
    reader->start = 0;
    while (continues(reader, journal, at, count, &batch)) {
        at += meta_batch_room(batch.bytes);
        if (++reader->passed < reader->first)
            reader->start = at;
    }
    reader->offset += at;
    if (at == 0) {
        meta_reader_release(reader);
        return META_READ_MISSING;
    }
    if (reader->passed < reader->first)
        return submit(reader, journal);
    DFS_MARK(journal->env, STREAM_READ_FROM_DISK);
    reader->count = at - reader->start;
    reader->last = reader->passed;
    return META_READ_DONE;
}
