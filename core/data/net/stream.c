#include "core/data/net/stream.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"

static void run(struct data_buf_wait *wait)
{
    data_stream_pump(dfs_container_of(wait, struct data_stream, wait));
}

static void on_frame_left(struct data_frames *frames)
{
    struct data_stream *stream = dfs_container_of(frames, struct data_stream, frames);

    if (stream->moved != NULL)
        stream->moved(stream);
    data_stream_pump(stream);
}

void data_stream_init(struct data_stream *stream, struct data_sending *sending)
{
    *stream = (struct data_stream){.sending = sending};
    data_buf_wait_init(&stream->wait, run);
    dfs_list_init(&stream->ios);
    data_frames_init(&stream->frames, on_frame_left);
}

/* Whose share of memory the stream uses; NULL: it sends nothing. */
static struct data_share *share_of(const struct data_stream *stream)
{
    return stream->peer == NULL ? NULL : &stream->peer->share;
}

void data_stream_set_file(struct data_stream *stream, const char *name, struct data_footer *footer)
{
    stream->name = name;
    stream->length_bytes = footer->length_bytes;
    stream->available = footer->length_bytes;
    stream->crcs = footer->crcs;
    stream->first = footer->buf;
    footer->buf = NULL;
}

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* Where the next frame ends on the disk: whole chunks, as far as there are bytes. stream->offset itself when
 * there is nothing yet. */
static uint32_t piece_end(const struct data_stream *stream)
{
    const uint64_t rounded = ((uint64_t)stream->end + DFS_CHUNK_BYTES - 1) / DFS_CHUNK_BYTES * DFS_CHUNK_BYTES;
    uint32_t end = rounded < stream->length_bytes ? (uint32_t)rounded : stream->length_bytes;

    end = least(end, stream->offset + stream->sending->server->frame_bytes);
    if (end > stream->available)
        end = stream->available == stream->length_bytes ? stream->available
                                                        : stream->available / DFS_CHUNK_BYTES * DFS_CHUNK_BYTES;
    return end > stream->offset ? end : stream->offset;
}

/* Do the bytes from stream->offset on have the checksums they ought to have? */
static bool verify(const struct data_stream *stream, const uint8_t *bytes, uint32_t count)
{
    for (uint32_t at = 0; at < count; at += DFS_CHUNK_BYTES) {
        if (dfs_crc32c(0, bytes + at, least(count - at, DFS_CHUNK_BYTES)) !=
            stream->crcs[(stream->offset + at) / DFS_CHUNK_BYTES])
            return false;
    }
    return true;
}

/* Sends verified bytes (whole chunks) as far as they were asked for. The checksum of a chunk that is cut
 * short is made anew. */
static void send_piece(struct data_stream *stream, struct dfs_buf *buf, uint32_t buf_offset, uint32_t count)
{
    const uint32_t first = stream->offset / DFS_CHUNK_BYTES;
    const uint32_t wanted = least(count, stream->end - stream->offset);
    const uint32_t chunks = data_chunks_of(wanted);
    const uint32_t tail = wanted - (chunks - 1) * DFS_CHUNK_BYTES;
    const uint32_t skip = stream->skip;
    const struct data_guard *guard = &stream->guard;
    struct dfs_w_crc crcs[DFS_CHUNKS_PER_FRAME_MAX + 1];
    const struct dfs_m_block_data head = {.is_extended = guard->tags_each > 0,
                                          .offset = stream->offset + skip,
                                          .crcs = crcs,
                                          .crcs_count = chunks,
                                          .tags = guard->tags_each > 0 ? guard->tags + (size_t)first * guard->tags_each
                                                                       : NULL,
                                          .tags_count = chunks * guard->tags_each};

    DFS_ASSERT(wanted > skip && chunks <= sizeof crcs / sizeof crcs[0]);
    buf->is_sealed = guard->is_sealed;
    buf->is_checked = guard->is_checked;
    for (uint32_t i = 0; i < chunks; i++)
        crcs[i].crc32c = stream->crcs[first + i];
    if (skip > 0)
        crcs[0].crc32c = dfs_crc32c(0, buf->bytes + buf_offset + skip, least(wanted, DFS_CHUNK_BYTES) - skip);
    if (wanted < count && (skip == 0 || chunks > 1))
        crcs[chunks - 1].crc32c = dfs_crc32c(0, buf->bytes + buf_offset + wanted - tail, tail);
    stream->sending->server->counters.reads_bytes += wanted - skip;
    stream->skip = 0;
    data_frame_send(stream->peer, &stream->frames, stream->request, &head, buf, buf_offset + skip, wanted - skip);
}

/* A piece lies in `buf`: sends it, or gives the buffer back if the bytes were only to be verified. */
static void take_piece(struct data_stream *stream, struct dfs_buf *buf, uint32_t buf_offset, uint32_t count)
{
    DFS_ASSERT(stream->offset % DFS_CHUNK_BYTES == 0 && (size_t)buf_offset + count <= buf->capacity);
    if (stream->peer != NULL) {
        send_piece(stream, buf, buf_offset, count);
        dfs_buf_unref(buf); /* the frame on its way has its own reference, and takes over the share */
    } else if (stream->verified != NULL && stream->verified(stream, buf, buf_offset, count)) {
        stream->lent = buf;
    } else {
        data_sending_drop(stream->sending, share_of(stream), buf);
    }
    stream->offset = least(stream->offset + count, stream->end);
    stream->vain = (struct data_vain){0};
}

void data_stream_fail(struct data_stream *stream, enum dfs_status status)
{
    DFS_ASSERT(!stream->done);
    stream->done = true;
    stream->failed(stream, status);
}

static void on_read(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_stream *stream = io->owner;
    const uint32_t count = (uint32_t)io->tag;
    enum dfs_status status = done->status;

    DFS_ASSERT(stream->reading);
    stream->reading = false;
    if (status == DFS_OK && (done->count != count || !verify(stream, io->buf->bytes, count)))
        status = DFS_BLOCK_CORRUPT;
    if (status == DFS_OK) {
        take_piece(stream, io->buf, 0, count);
        data_stream_pump(stream);
        return;
    }
    data_sending_drop(stream->sending, share_of(stream), io->buf);
    if (status == DFS_NOT_FOUND) {
        data_stream_fail(stream, DFS_BLOCK_MISSING);
    } else if (data_vain_is_enough(&stream->vain, status)) {
        data_stream_fail(stream, status);
    } else {
        data_stream_pump(stream);
    }
}

/* The whole block was read with its footer. */
static void take_first(struct data_stream *stream)
{
    struct dfs_buf *buf = stream->first;
    const uint32_t begin = stream->offset;
    const uint32_t end = piece_end(stream);

    stream->first = NULL;
    if (!verify(stream, buf->bytes + begin, end - begin)) {
        data_sending_drop(stream->sending, share_of(stream), buf);
        stream->vain.wrong = 1; /* that was the first try; read again, from the file */
        return;
    }
    take_piece(stream, buf, begin, end - begin);
}

static bool may_go_on(const struct data_stream *stream)
{
    return !stream->done && !stream->hold && !stream->reading && stream->lent == NULL && stream->offset < stream->end &&
           (stream->peer == NULL || stream->frames.count < stream->window);
}

/* This drops the whole file from the cache. Doing so for each piece would read it twice, because of readahead. */
static bool drops_cache(const struct data_stream *stream)
{
    return stream->is_uncached && stream->offset == 0;
}

/* false: it has to wait. */
static bool take_from_source(struct data_stream *stream)
{
    const uint32_t count = piece_end(stream) - stream->offset;

    if (count == 0 || !stream->source->is_ready(stream->source, stream->offset, count))
        return false;
    struct dfs_buf *buf = data_sending_take(stream->sending, share_of(stream), count, &stream->wait);

    if (buf == NULL)
        return false;
    stream->source->take(stream->source, stream->offset, count, buf->bytes);
    take_piece(stream, buf, 0, count);
    return true;
}

void data_stream_pump(struct data_stream *stream)
{
    DFS_ASSERT(stream->sending != NULL);
    DFS_ASSERT(stream->available <= stream->length_bytes && stream->end <= stream->length_bytes);

    while (stream->source != NULL && may_go_on(stream)) {
        if (!take_from_source(stream))
            return;
    }
    if (may_go_on(stream) && stream->first != NULL)
        take_first(stream);
    if (may_go_on(stream)) {
        const uint32_t end = piece_end(stream);
        struct dfs_buf *buf;

        if (end == stream->offset)
            return;
        buf = data_sending_take(stream->sending, share_of(stream), end - stream->offset, &stream->wait);
        if (buf == NULL)
            return;
        stream->reading = true;
        data_block_read(stream->sending->index, &stream->ios, on_read, stream, end - stream->offset,
                        (struct dfs_disk_op){.verb = DFS_DISK_READ,
                                             .name = stream->name,
                                             .buf = buf,
                                             .offset = stream->offset,
                                             .length = end - stream->offset,
                                             .again = drops_cache(stream) || stream->vain.wrong > 0});
        return;
    }
    if (!stream->done && !stream->reading && stream->lent == NULL && stream->offset == stream->end) {
        stream->done = true;
        stream->sent_all(stream);
    }
}

void data_stream_release(struct data_stream *stream)
{
    data_sending_drop(stream->sending, share_of(stream), stream->lent);
    stream->lent = NULL;
    data_stream_pump(stream);
}

bool data_stream_forward(struct data_stream *stream, struct dfs_buf *buf, uint32_t offset, uint32_t count)
{
    if (!may_go_on(stream) || stream->offset != offset || !data_sending_add(stream->sending, share_of(stream), buf))
        return false;
    take_piece(stream, buf, 0, count);
    return true;
}

void data_stream_close(struct data_stream *stream)
{
    if (stream->sending == NULL)
        return;
    dfs_list_remove(&stream->wait.link);
    dfs_list_each(at, &stream->ios)
        data_sending_drop(stream->sending, share_of(stream), dfs_container_of(at, struct data_io, link)->buf);
    data_io_forget(&stream->ios);
    if (stream->first != NULL)
        data_sending_drop(stream->sending, share_of(stream), stream->first);
    if (stream->lent != NULL)
        data_sending_drop(stream->sending, share_of(stream), stream->lent);
    stream->first = stream->lent = NULL;
    data_frames_forget(&stream->frames);
    stream->sending = NULL;
}
