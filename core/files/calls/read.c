#include "core/files/calls/read.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/files/cache/ahead.h"
#include "core/files/cache/refresh.h"
#include "core/files/dirty/dirty.h"
#include "core/files/dirty/backpressure.h"
#include "core/files/dirty/fill.h"
#include "core/files/dirty/pages.h"
#include "core/files/cache/session.h"

/* Reads of one program may overtake each other by so much, and are sequential still: a kernel asks for several parts at once. */
#define NEAR_BYTES (UINT64_C(1) << 20)

/* A window opens only for a read within so many of its own lengths of the previous one. Random reads rarely are. */
#define NEAR_READS 4

/* A run that begins inside a file is often one record. Until it is this long, its window is only a share of it. */
#define RECORD_BYTES (UINT64_C(4) << 20)
#define RECORD_SHARE 4

struct read {
    struct files_request base;
    unsigned retries;
    struct files_join join;
    uint64_t offset;
    uint64_t end;
    uint64_t wanted_end;       /* the file may be longer when the read begins again */
    struct dfs_buf *buf;       /* of a dirty file on the disk */
    struct files_dirty *dirty; /* pinned while its stage is read */
};

/* A range on its way, or here. */
struct segment {
    struct dfs_list link;  /* reader->segments, in order */
    struct dfs_list ahead; /* files->ahead */
    struct files_reader *reader;
    struct files_call call;
    struct files_pipe pipe;
    uint64_t from;
    uint64_t to;
    uint64_t here;     /* bytes below are here */
    uint64_t served;   /* bytes that programs got */
    uint64_t capacity; /* memory that it takes, or will take */
    struct dfs_files_piece *pieces;
    uint32_t pieces_count;
    uint32_t pieces_room;
    struct dfs_buf *pack; /* receives the next copies; the pieces have the references */
    bool is_guess;        /* it is on its way, and began before the file was opened */
};

struct files_reader {
    struct dfs_files *files;
    struct files_node *node; /* of the handle; NULL while ahead.c owns it */
    struct dfs_id file;      /* that the segments are of */
    uint64_t size_bytes;
    struct dfs_list segments;
    struct dfs_list waiting; /* reads */
    uint64_t run_from;       /* where the current run of forward reads has begun */
    uint64_t next;           /* where it continues */
    uint64_t consumed;       /* bytes that its reads have asked for; 0: there is no run */
    uint64_t window;
};

/* Segments ------------------------------------------------------------------------------------------------------------------- */

static void segment_free(struct segment *segment)
{
    struct dfs_files *files = segment->reader->files;

    dfs_files_call_drop(&files->adapter, &segment->call);
    dfs_files_pipe_close(&files->adapter, &segment->pipe);
    for (uint32_t i = 0; i < segment->pieces_count; i++)
        dfs_buf_unref(segment->pieces[i].buf);
    files->guesses -= segment->is_guess;
    files->ahead_bytes -= segment->capacity;
    dfs_list_remove(&segment->link);
    dfs_list_remove(&segment->ahead);
    dfs_free(segment->pieces);
    dfs_free(segment);
}

static void go(struct files_reader *reader);
static void file_changed(struct files_reader *reader);

static void add_piece(struct segment *segment, struct dfs_files_piece take_piece)
{
    if (segment->pieces_count == segment->pieces_room) {
        segment->pieces_room = segment->pieces_room == 0 ? 4 : 2 * segment->pieces_room;
        segment->pieces = dfs_realloc_array(segment->pieces, segment->pieces_room, sizeof *segment->pieces);
    }
    DFS_ASSERT(segment->pieces != NULL);
    segment->pieces[segment->pieces_count++] = take_piece;
}

/* An extent may arrive in a much larger buffer. Keeping many of those would exhaust the pool before the segment is
 * complete, so its bytes are packed. */
static bool is_wasteful(const struct segment *segment, const struct files_push *push)
{
    return push->bytes < segment->to - segment->from && push->buf->capacity > push->bytes + push->bytes / 2;
}

static void note_buffer(struct segment *segment, const struct dfs_buf *buf)
{
    segment->capacity += buf->capacity;
    segment->reader->files->ahead_bytes += buf->capacity;
}

static void add_copy(struct segment *segment, const struct files_push *push)
{
    for (size_t done = 0; done < push->bytes;) {
        struct dfs_buf *pack = segment->pack;

        if (pack == NULL || pack->count == pack->capacity) {
            pack = dfs_buf_new_forced(push->buf->pool, dfs_min(segment->to - segment->here - done, DFS_CHUNK_BYTES));
            pack->count = 0;
            segment->pack = pack;
            note_buffer(segment, pack);
            add_piece(segment, (struct dfs_files_piece){.buf = pack});
        } else if (segment->pieces[segment->pieces_count - 1].buf != pack) {
            add_piece(segment, (struct dfs_files_piece){.buf = dfs_buf_ref(pack), .offset = pack->count});
        }
        const size_t bytes = dfs_min(push->bytes - done, pack->capacity - pack->count);

        memcpy(pack->bytes + pack->count, push->buf->bytes + push->buf_offset + done, bytes);
        segment->pieces[segment->pieces_count - 1].bytes += bytes;
        pack->count += bytes;
        done += bytes;
    }
}

static void on_push(struct files_pipe *pipe, const struct files_push *push)
{
    struct segment *segment = dfs_container_of(pipe, struct segment, pipe);
    struct files_reader *reader = segment->reader;

    DFS_ASSERT(segment->from + push->offset == segment->here);
    if (is_wasteful(segment, push)) {
        add_copy(segment, push);
    } else {
        note_buffer(segment, push->buf);
        add_piece(segment, (struct dfs_files_piece){
                               .buf = dfs_buf_ref(push->buf), .offset = push->buf_offset, .bytes = push->bytes});
    }
    segment->here += push->bytes;
    segment->capacity -= push->bytes; /* they were counted in advance */
    reader->files->ahead_bytes -= push->bytes;
    dfs_files_pushed(&reader->files->adapter, push->token, DFS_OK);
    go(reader);
}

static const struct files_pipe_ops pipe_ops = {.push = on_push};

/* Ends the reads that need bytes of the segment which did not come. */
static void segment_failed(struct segment *segment, enum dfs_status status, const char *words)
{
    struct files_reader *reader = segment->reader;
    const uint64_t from = segment->here;
    const uint64_t to = segment->to;

    segment_free(segment);
    dfs_list_each(at, &reader->waiting)
    {
        struct read *read = dfs_container_of(at, struct read, base.waits);

        if (read->offset < to && read->end > from)
            dfs_files_end_status(&read->base, status, words);
    }
}

static void on_done(struct files_call *call, const struct dfs_client_result *result)
{
    struct segment *segment = dfs_container_of(call, struct segment, call);
    struct files_reader *reader = segment->reader;

    if (segment->is_guess && result->status != DFS_OK) { /* reads that wait make their own attempt */
        segment_free(segment);
        dfs_files_wake(&reader->waiting, DFS_OK, NULL);
        return;
    }
    reader->files->guesses -= segment->is_guess;
    segment->is_guess = false;
    dfs_files_pipe_close(&segment->reader->files->adapter, &segment->pipe);
    if (result->status == DFS_OK)
        return;
    if (!dfs_id_equal(&segment->reader->file, dfs_files_base_of(segment->reader->node)))
        file_changed(segment->reader); /* the old version may have been freed */
    else if (result->status == DFS_NOT_FOUND && dfs_files_node_is_past(segment->reader->node))
        segment_failed(segment, DFS_PRECONDITION_FAILED, "the snapshot of the open file was deleted");
    else if (result->status == DFS_NOT_FOUND && dfs_files_merges_edits(segment->reader->files))
        segment_failed(
            segment, DFS_IO,
            "the open file was permanently deleted while this mount was disconnected from the metadata server");
    else
        segment_failed(segment, result->status, result->words);
}

/* Drops what others have not used for longest. false: there is no room all the same. */
static bool make_room(struct files_reader *reader, uint64_t bytes)
{
    struct dfs_files *files = reader->files;

    dfs_list_each(at, &files->ahead)
    {
        struct segment *segment = dfs_container_of(at, struct segment, ahead);

        if (files->ahead_bytes + bytes <= files->config.memory_bytes)
            return true;
        if (segment->reader != reader && segment->here == segment->to && dfs_list_empty(&segment->reader->waiting))
            segment_free(segment);
    }
    return files->ahead_bytes + bytes <= files->config.memory_bytes;
}

static void segment_new(struct files_reader *reader, const struct files_node *node, uint64_t from, uint64_t to,
                        struct dfs_list *before)
{
    struct dfs_files *files = reader->files;
    struct segment *segment = dfs_alloc_zero(sizeof *segment);
    char path[DFS_PATH_BYTES_MAX + 1];

    segment->reader = reader;
    segment->from = from;
    segment->here = from;
    segment->to = to;
    segment->is_guess = reader->node == NULL;
    files->guesses += segment->is_guess;
    segment->capacity = to - from;
    (void)make_room(reader, segment->capacity); /* somebody waits for it, so it comes in any case */
    files->ahead_bytes += segment->capacity;
    dfs_list_insert(before, &segment->link);
    dfs_list_push(&files->ahead, &segment->ahead);
    dfs_files_pipe_open(&files->adapter, &segment->pipe, &pipe_ops);
    const struct dfs_client_get get = {.path = dfs_files_path_said(&files->nodes, node, path),
                                       .file = reader->file,
                                       .sink = segment->pipe.number,
                                       .first = from,
                                       .last = to - 1,
                                       .ordered = true,
                                       .use = segment->is_guess ? DFS_GET_AHEAD : DFS_GET_OPEN_FILE};

    dfs_files_call_start(&files->adapter, &segment->call, DFS_CLIENT_GET, &get, on_done);
}

/* Begins what is missing of from..to. Returns where the bytes behind `from` end that are here or on their way. */
static uint64_t segments_cover(struct files_reader *reader, uint64_t from, uint64_t to)
{
    struct dfs_list *at = reader->segments.next;

    while (at != &reader->segments) {
        const struct segment *segment = dfs_container_of(at, struct segment, link);

        if (segment->from > from) {
            if (from >= to)
                return from;
            segment_new(reader, reader->node, from, segment->from < to ? segment->from : to, at);
            from = segment->from < to ? segment->from : to;
        }
        if (segment->from <= from && segment->to > from)
            from = segment->to;
        at = at->next;
    }
    if (from < to)
        segment_new(reader, reader->node, from, to, &reader->segments);
    return from < to ? to : from;
}

/* Answers ---------------------------------------------------------------------------------------------------------------------- */

/* The parts of the segments that a read wants. false: not all are here. */
static bool collect(struct files_reader *reader, const struct read *read, struct dfs_files_piece *pieces,
                    size_t *ret_count)
{
    uint64_t at = read->offset;

    *ret_count = 0;
    dfs_list_each(link, &reader->segments)
    {
        struct segment *segment = dfs_container_of(link, struct segment, link);
        uint64_t begins = segment->from;

        if (segment->from > at || segment->to <= at)
            continue;
        if (segment->here < (segment->to < read->end ? segment->to : read->end))
            return false;
        for (uint32_t i = 0; i < segment->pieces_count && at < read->end; i++) {
            const struct dfs_files_piece *piece = &segment->pieces[i];
            const uint64_t ends = begins + piece->bytes;

            if (ends > at) {
                const uint64_t to = ends < read->end ? ends : read->end;

                if (pieces != NULL) {
                    pieces[*ret_count] = (struct dfs_files_piece){
                        .buf = piece->buf, .offset = piece->offset + (at - begins), .bytes = to - at};
                    segment->served += to - at;
                }
                ++*ret_count;
                at = to;
            }
            begins = ends;
        }
        if (at == read->end)
            return true;
    }
    return false;
}

/* A read that waits for other bytes needs some of these too. */
static bool is_awaited(const struct segment *segment)
{
    dfs_list_each(at, &segment->reader->waiting)
    {
        const struct read *read = dfs_container_of(at, struct read, base.waits);

        if (read->offset < segment->to && read->end > segment->from)
            return true;
    }
    return false;
}

/* What programs have got completely, or have skipped, is not kept. */
static void drop_served(struct files_reader *reader)
{
    dfs_list_each(at, &reader->segments)
    {
        struct segment *segment = dfs_container_of(at, struct segment, link);
        const bool is_used = segment->served >= segment->to - segment->from || segment->to + NEAR_BYTES < reader->next;

        if (segment->here == segment->to && is_used && !is_awaited(segment))
            segment_free(segment);
    }
}

static void go(struct files_reader *reader)
{
    dfs_list_each(at, &reader->waiting)
    {
        struct read *read = dfs_container_of(at, struct read, base.waits);
        struct dfs_files_result result = {.status = DFS_OK, .count = read->end - read->offset, .is_immutable = true};
        struct dfs_files_piece *pieces;

        if (!collect(reader, read, NULL, &result.pieces_count))
            continue;
        pieces = dfs_alloc_zero_array(result.pieces_count, sizeof *pieces);
        (void)collect(reader, read, pieces, &result.pieces_count);
        result.pieces = pieces;
        dfs_files_end(&read->base, &result);
        dfs_free(pieces);
    }
    drop_served(reader);
}

/* Ahead ------------------------------------------------------------------------------------------------------------------------- */

static void segments_drop(struct files_reader *reader)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&reader->segments)) != NULL)
        segment_free(dfs_container_of(at, struct segment, link));
}

static void window_close(struct files_reader *reader)
{
    if (reader->window > 0)
        reader->files->readers--;
    reader->window = 0;
}

static void window_end(struct files_reader *reader)
{
    window_close(reader);
    if (dfs_list_empty(&reader->waiting))
        segments_drop(reader);
}

/* What a run has earned: no more than it has consumed, less what it has skipped. */
static uint64_t window_earned(const struct files_reader *reader)
{
    const uint64_t span = reader->next - reader->run_from;
    const uint64_t consumed = dfs_min(reader->consumed, span);
    const uint64_t credit = consumed - dfs_min(span - consumed, consumed);

    if (reader->run_from == 0)
        return credit;
    return credit - dfs_min(credit, RECORD_BYTES) / RECORD_SHARE * (RECORD_SHARE - 1);
}

static void window_set(struct files_reader *reader, uint64_t bytes)
{
    struct dfs_files *files = reader->files;

    files->readers += reader->window == 0;
    reader->window = dfs_min(bytes, files->config.memory_bytes / files->readers + 1); /* never 0 */
}

static bool continues_run(const struct files_reader *reader, const struct read *read)
{
    const uint64_t near = dfs_min(NEAR_READS * (read->end - read->offset) + reader->window, NEAR_BYTES);

    return reader->consumed > 0 && read->offset >= reader->run_from && read->offset <= reader->next + near &&
           read->offset + near >= reader->next;
}

/* Requests the bytes of the read, and then those of its window. */
static void read_ahead(struct files_reader *reader, const struct read *read)
{
    const bool continues = continues_run(reader, read);
    uint64_t end;
    uint64_t to;

    if (!continues) {
        if (reader->consumed > 0) /* otherwise it may have the head of the file, from ahead.c */
            window_end(reader);
        reader->run_from = reader->next = read->offset;
        reader->consumed = 0;
    }
    (void)segments_cover(reader, read->offset, read->end);
    reader->consumed += read->end - read->offset;
    reader->next = dfs_max(reader->next, read->end);
    const uint64_t window = dfs_min(window_earned(reader), reader->files->config.bounds.read_ahead);

    if (!continues || window < read->end - read->offset || reader->next >= reader->size_bytes) {
        window_close(reader); /* the others may have its share of the memory */
        return;
    }
    window_set(reader, window);
    to = reader->next + reader->window < reader->size_bytes ? reader->next + reader->window : reader->size_bytes;
    end = segments_cover(reader, reader->next, reader->next);
    /* In large parts: each is a request to a data server. */
    if (end < to && (end - reader->next <= reader->window / 2 || to == reader->size_bytes) &&
        make_room(reader, to - end))
        (void)segments_cover(reader, end, to);
}

/* Reads ------------------------------------------------------------------------------------------------------------------------- */

/* The node has another version now. The reads that wait begin again. */
static void file_changed(struct files_reader *reader)
{
    const struct files_node *node = reader->node;

    segments_drop(reader);
    reader->file = *dfs_files_base_of(node);
    reader->size_bytes = node->dirty != NULL ? node->dirty->base_size_bytes : node->size_bytes;
    reader->next = reader->consumed = 0;
    dfs_files_wake(&reader->waiting, DFS_OK, NULL);
}

static struct files_reader *reader_new(struct dfs_files *files)
{
    struct files_reader *reader = dfs_alloc_zero(sizeof *reader);

    reader->files = files;
    dfs_list_init(&reader->segments);
    dfs_list_init(&reader->waiting);
    return reader;
}

/* Guesses get half of the memory, and displace nothing. Until they arrive, their buffers' slack is not counted yet. */
static struct files_reader *fetch_head(struct dfs_files *files, const struct files_node *node)
{
    const uint64_t bytes = dfs_min(node->size_bytes, files->config.bounds.read_whole);
    const uint64_t slack = (uint64_t)(files->guesses + 1) * DFS_BULK_SLACK_BYTES;

    if (files->ahead_bytes + bytes + slack > files->config.memory_bytes / 2)
        return NULL;
    struct files_reader *reader = reader_new(files);

    reader->file = node->file;
    reader->size_bytes = node->size_bytes;
    segment_new(reader, node, 0, bytes, &reader->segments);
    return reader;
}

static const struct files_ahead_ops ahead_ops = {.fetch = fetch_head, .free = dfs_files_reader_free};

static void stored_read(struct read *read)
{
    struct dfs_files *files = read->base.files;
    struct files_handle *handle = read->base.handle;
    struct files_node *node = handle->node;
    const bool is_first = handle->reader == NULL;
    struct files_reader *fetched = is_first ? dfs_files_ahead_take(files, dfs_files_base_of(node)) : NULL;

    if (is_first)
        handle->reader = fetched != NULL ? fetched : reader_new(files);
    struct files_reader *reader = handle->reader;

    reader->node = node;
    node->touched = node->content;
    if (!dfs_id_equal(&reader->file, dfs_files_base_of(node)))
        file_changed(reader);
    if (reader->size_bytes <= files->config.bounds.read_whole) {
        window_close(reader);
        (void)segments_cover(reader, 0, reader->size_bytes);
    } else {
        read_ahead(reader, read);
    }
    dfs_list_push(&reader->waiting, &read->base.waits);
    if (is_first && read->offset < files->config.bounds.read_whole)
        dfs_files_ahead_on_read(files, node, fetched != NULL, &ahead_ops);
    go(reader);
}

/* Writes may take the room in the stage while the missing bytes of a read are being fetched. */
#define NO_SPACE_RETRIES 8

#define LOST_WORDS "this range cannot be read until the file is closed: the local buffer is full, or its disk failed"

static void on_copied(struct files_join *join)
{
    struct read *read = dfs_container_of(join, struct read, join);
    struct files_dirty *dirty = read->dirty;
    struct dfs_buf *buf = read->buf;
    const struct dfs_files_piece piece = {.buf = buf, .bytes = read->end - read->offset};
    const bool is_lost = dfs_files_dirty_is_lost(dirty, read->offset, read->end);
    struct dfs_files_result result = {.status = is_lost ? DFS_IO : join->status, .words = is_lost ? LOST_WORDS : NULL};

    if (result.status == DFS_OK) {
        result.count = piece.bytes;
        result.pieces = &piece;
        result.pieces_count = 1;
    }

    dirty->pins--;
    dfs_files_dirty_due(dirty);
    dfs_files_end(&read->base, &result);
    dfs_buf_unref(buf);
}

/* All of it stands together in memory: then nothing is copied. */
static bool dirty_peek(struct read *read, const struct files_dirty *dirty)
{
    const struct files_extent *extent = dfs_files_extents_find(&dirty->extents, read->offset);
    struct dfs_files_piece piece = {.bytes = read->end - read->offset};
    struct dfs_files_result result = {.status = DFS_OK, .count = piece.bytes, .pieces = &piece, .pieces_count = 1};
    size_t bytes;

    if (extent == NULL || extent->from > read->offset || extent->to < read->end || dfs_files_extent_is_zeros(extent))
        return false;
    piece.buf =
        dfs_files_stage_peek(dirty->stage, extent->position + (read->offset - extent->from), &piece.offset, &bytes);
    if (piece.buf == NULL || bytes < piece.bytes)
        return false;
    dfs_files_end(&read->base, &result);
    return true;
}

/* Whether the stage has room for all missing bytes of the range. A part of them would only be evicted again. */
static bool gaps_fit(const struct files_dirty *dirty, uint64_t from, uint64_t end)
{
    uint64_t bytes = dirty->files->stages.bytes;

    for (uint64_t to; dfs_files_dirty_misses(dirty, from, end, &from, &to); from = to)
        bytes += to - from;
    return bytes <= dirty->files->stages.bytes_max;
}

static void dirty_read(struct read *read, struct files_dirty *dirty)
{
    uint64_t from;
    uint64_t to;

    if (read->offset < dirty->stream.sent_to &&
        dfs_files_runs_always(dirty->files)) { /* readable once the stream is committed */
        dirty->stream.wants_sent = true;
        dfs_list_push(&dirty->idle, &read->base.waits);
        dfs_files_dirty_due(dirty);
        return;
    }
    if (dfs_files_dirty_is_lost(dirty, read->offset, read->end)) {
        dfs_files_end_status(&read->base, DFS_IO, LOST_WORDS);
        return;
    }
    if (dfs_files_dirty_misses(dirty, read->offset, read->end, &from, &to)) {
        if (!gaps_fit(dirty, from, read->end)) { /* once the file is spilled, the read needs no room */
            DFS_MARK(&dirty->files->adapter.env, MOUNT_READ_AWAITS_ROOM);
            dfs_files_backpressure_wait(&read->base);
            return;
        }
        dfs_list_push(&dirty->waiting, &read->base.waits);
        dfs_files_fill(dirty, from, to);
        return;
    }
    if (dirty_peek(read, dirty))
        return;
    read->buf = dfs_buf_new(&dirty->files->stages.pool, read->end - read->offset);
    if (read->buf == NULL) {
        dfs_files_end_status(&read->base, DFS_UNAVAILABLE, "too many concurrent reads; try again");
        return;
    }
    read->buf->count = read->end - read->offset;
    read->join = (struct files_join){.open = 1, .done = on_copied};
    read->dirty = dirty;
    dirty->pins++;
    dfs_files_dirty_copy(dirty, &dirty->extents, read->offset, read->buf, 0, read->buf->count, &read->join);
    dfs_files_joined(&read->join, DFS_OK);
}

/* From the dirty file, if there is one now; otherwise from the version that is stored. */
static void start(struct files_request *request, enum dfs_status status, const char *words)
{
    struct read *read = dfs_container_of(request, struct read, base);
    struct files_node *node = request->handle->node;
    const uint64_t size_bytes = dfs_files_visible_size(node);

    if (status == DFS_NOT_FOUND && dfs_files_merges_edits(request->files)) /* read() has no ENOENT */
        status = DFS_IO;
    if (status != DFS_OK && (status != DFS_NO_SPACE || read->retries++ == NO_SPACE_RETRIES)) {
        dfs_files_end_status(request, status, words);
        return;
    }
    if (read->offset < node->held.to && node->held.from < read->wanted_end) {
        dfs_list_push(&node->held.reads, &request->waits);
        return;
    }
    read->end = read->wanted_end < size_bytes ? read->wanted_end : size_bytes;
    if (read->offset >= read->end)
        dfs_files_end_status(request, DFS_OK, NULL);
    else if (node->dirty != NULL && !dfs_files_dirty_is_old(node->dirty, read->offset, read->end))
        dirty_read(read, node->dirty);
    else
        stored_read(read);
}

static void on_followed(struct files_request *request, enum dfs_status status, const char *words)
{
    request->go = start;
    start(request, status == DFS_NOT_FOUND ? DFS_IO : status, words);
}

void dfs_files_on_read(struct dfs_files *files, uint64_t id, const struct dfs_files_read *wanted)
{
    struct files_handle *handle = dfs_files_handle_of(files, id, wanted->handle);

    if (handle == NULL)
        return;
    if (handle->node->kind != DFS_KIND_FILE || handle->is_fenced) {
        dfs_files_answer_status(files, id, handle->is_fenced ? DFS_SESSION_ENDED : DFS_IS_A_FOLDER,
                                handle->is_fenced ? dfs_files_fenced_words : NULL);
        return;
    }
    struct read *read = dfs_files_request_new(files, id, DFS_FILES_READ, sizeof *read);
    const size_t bytes = wanted->bytes < DFS_FILES_READ_BYTES_MAX ? wanted->bytes : DFS_FILES_READ_BYTES_MAX;

    dfs_files_pages_note_read(handle);
    dfs_files_request_handle(&read->base, handle);
    read->base.go = start;
    read->offset = wanted->offset;
    read->wanted_end = wanted->offset > UINT64_MAX - bytes ? UINT64_MAX : wanted->offset + bytes;
    if (handle->node->must_follow && !dfs_files_has_changes(handle->node)) { /* its version may predate the open */
        read->base.go = on_followed;
        dfs_files_refresh(&read->base, FILES_REFRESH_CONTENT);
        return;
    }
    start(&read->base, DFS_OK, NULL);
}

void dfs_files_reader_free(struct files_reader *reader)
{
    if (reader == NULL)
        return;
    DFS_ASSERT(dfs_list_empty(&reader->waiting));
    window_end(reader);
    dfs_free(reader);
}
