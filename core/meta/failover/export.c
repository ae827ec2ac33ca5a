#include "core/meta/failover/export.h"

#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/journal/reader.h"
#include "core/meta/journal/shared.h"

#include <string.h>

/* The disk verb that is under way says where the export is. */
struct meta_export {
    bool runs;
    bool publish;
    bool ended; /* for meta_export_take_end */
    enum dfs_status status;
    uint64_t next; /* batch */
    uint64_t last;
    uint64_t offset;
    size_t count; /* bytes that are being written */
    struct dfs_buf *buf;
    struct meta_reader reader; /* with the stream, the batches come from this server's own copy */
};

void meta_export_init(struct dfs_meta *meta)
{
    meta->export = dfs_alloc_zero(sizeof *meta->export);
}

void meta_export_close(struct dfs_meta *meta)
{
    dfs_buf_unref(meta->export->buf);
    meta_reader_release(&meta->export->reader);
    dfs_free(meta->export);
    meta->export = NULL;
}

bool meta_export_is_running(const struct dfs_meta *meta)
{
    return meta->export->runs;
}

bool meta_export_take_end(struct dfs_meta *meta, enum dfs_status *ret_status, uint64_t *ret_bytes)
{
    if (!meta->export->ended)
        return false;
    meta->export->ended = false;
    *ret_status = meta->export->status;
    *ret_bytes = meta->export->offset;
    return true;
}

static void end(struct dfs_meta *meta, enum dfs_status status)
{
    struct meta_export *export = meta->export;

    dfs_buf_unref(export->buf);
    export->buf = NULL;
    export->runs = false;
    export->ended = true;
    export->status = status;
}

static void submit(struct dfs_meta *meta, enum dfs_disk_verb verb)
{
    const struct meta_export *export = meta->export;
    char name[DFS_FILE_NAME_BYTES_MAX];
    struct dfs_disk_op op = {.verb = verb, .token = META_DISK_TOKEN(META_DISK_EXPORT, 0), .name = META_EXPORT_NAME};

    meta_segment_name(0, name);
    if (verb == DFS_DISK_WRITE) {
        op.buf = export->buf;
        op.offset = export->offset;
        op.length = export->count;
    }
    if (verb == DFS_DISK_PUBLISH)
        op.name2 = name;
    meta->env.disk->submit(meta->env.ctx, &op);
}

static void on_read(struct dfs_meta *meta, enum meta_read result)
{
    struct meta_export *export = meta->export;
    struct meta_reader *reader = &export->reader;

    if (result == META_READ_MISSING)
        end(meta, DFS_IO);
    if (result != META_READ_DONE)
        return;
    memcpy(export->buf->bytes, reader->buf->bytes + reader->start, reader->count);
    export->count = reader->count;
    export->next = reader->last + 1;
    meta_reader_release(reader);
    submit(meta, DFS_DISK_WRITE);
}

static void read_next(struct dfs_meta *meta)
{
    struct meta_export *export = meta->export;
    const struct dfs_log_op op = {.verb = DFS_LOG_READ,
                                  .token = META_LOG_TOKEN(META_LOG_EXPORT, 0),
                                  .number = export->next,
                                  .buf = export->buf,
                                  .length = DFS_FRAME_BULK_BYTES_MAX};

    if (export->next > export->last)
        submit(meta, DFS_DISK_SYNC);
    else if (meta_lead_streams(meta->lead))
        on_read(meta, meta_reader_read(&export->reader, meta->journal, export->next, export->last));
    else
        meta->env.log->submit(meta->env.ctx, &op);
}

void meta_export_begin(struct dfs_meta *meta, uint64_t first, bool publish)
{
    struct meta_export *export = meta->export;

    DFS_ASSERT(!export->runs && !meta_lead_is_alone(meta->lead));
    *export = (struct meta_export){.runs = true,
                                   .publish = publish,
                                   .next = first,
                                   .last = meta->journal->synced,
                                   .reader.token = META_DISK_TOKEN(META_DISK_EXPORT, 0),
                                   .buf = dfs_buf_new(&meta->journal->pool, DFS_FRAME_BULK_BYTES_MAX)};
    if (export->buf == NULL)
        end(meta, DFS_UNAVAILABLE);
    else
        submit(meta, DFS_DISK_REMOVE); /* what an earlier one has left */
}

/* Takes the tags out of the batches that were read, up to the last one that is wanted. false: one is damaged. */
static bool pack(struct dfs_meta *meta, size_t count)
{
    struct meta_export *export = meta->export;
    uint8_t *bytes = export->buf->bytes;
    size_t at = 0;

    export->count = 0;
    while (at < count && export->next <= export->last) {
        struct meta_batch batch;
        size_t length;

        if (!meta_shared_parse(bytes + at, count - at, &batch, &length) || batch.number != export->next)
            return false;
        memmove(bytes + export->count, bytes + at, meta_batch_room(batch.bytes));
        export->count += meta_batch_room(batch.bytes);
        export->next++;
        at += length;
    }
    return export->count > 0;
}

void meta_export_on_log(struct dfs_meta *meta, const struct dfs_log_done *done)
{
    if (!meta->export->runs)
        return;
    if (done->status != DFS_OK)
        end(meta, done->status);
    else if (!pack(meta, done->count))
        end(meta, DFS_IO);
    else
        submit(meta, DFS_DISK_WRITE);
}

void meta_export_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_export *export = meta->export;

    if (!export->runs)
        return;
    if (done->verb == DFS_DISK_READ) {
        on_read(meta, meta_reader_on_disk(&export->reader, meta->journal, done));
        return;
    }
    if (done->status != DFS_OK && done->verb != DFS_DISK_REMOVE) {
        end(meta, done->status);
        return;
    }
    switch (done->verb) {
    case DFS_DISK_REMOVE:
        submit(meta, DFS_DISK_CREATE);
        return;
    case DFS_DISK_CREATE:
        read_next(meta);
        return;
    case DFS_DISK_WRITE:
        export->offset += export->count;
        read_next(meta);
        return;
    case DFS_DISK_SYNC:
        submit(meta, export->publish ? DFS_DISK_PUBLISH : DFS_DISK_FORGET);
        return;
    case DFS_DISK_PUBLISH:
        submit(meta, DFS_DISK_SYNC_DIR);
        return;
    case DFS_DISK_FORGET:
    case DFS_DISK_SYNC_DIR:
        end(meta, DFS_OK);
        return;
    case DFS_DISK_READ:
    case DFS_DISK_LIST:
    case DFS_DISK_SPACE:
    case DFS_DISK_VERB_COUNT:
        break;
    }
    dfs_unreachable("unexpected disk operation");
}
