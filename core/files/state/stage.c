#include "core/files/state/stage.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/client/client.h"
#include "core/env/trace.h"

#include <stdio.h>
#include <string.h>

#define CHUNK_BYTES_MAX ((uint64_t)DFS_FRAME_BULK_BYTES_MAX)

/* For reads and writes under way, beside what is staged: a kernel has 64 of a megabyte at the most. */
#define POOL_SLACK_BYTES (UINT64_C(128) << 20)

/* What a file keeps in memory that is stored and stays open. */
#define REST_BYTES (UINT64_C(1) << 20)

#define PREFIX "stage-"

static const char *const place_names[] = {
#define X(name) #name,
    FILES_STAGE_PLACES(X)
#undef X
};

#define TO(place) (1u << FILES_STAGE_##place)
static const uint32_t place_edges[FILES_STAGE_PLACE_COUNT] = {
    [FILES_STAGE_MEMORY] = TO(MAKING),
    [FILES_STAGE_MAKING] = TO(DISK) | TO(MEMORY),
};
static const struct dfs_path paths[] = {
    {FILES_STAGE_MEMORY, "command", TO(MAKING)},
    {FILES_STAGE_MAKING, "disk", TO(DISK)},
    {FILES_STAGE_MAKING, "NO_SPACE IO UNAVAILABLE EXISTS ABORTED", TO(MEMORY)},
};
#undef TO

const struct dfs_gate dfs_files_stage_gate = {
    "stage", place_names, place_edges, FILES_STAGE_PLACE_COUNT, "a file's write buffer", DFS_GATE_PATHS(paths)};

/* One operation of the disk, or one that waits until the file is there. */
struct io {
    uint64_t token;
    struct dfs_list asked; /* stages->asked */
    struct dfs_list link;  /* stage->waiting */
    struct files_stage *stage;
    enum dfs_disk_verb verb;
    struct dfs_buf *buf;
    size_t buf_offset;
    uint64_t position;
    size_t bytes;
    struct files_join *join; /* NULL: nobody waits; a chunk leaves the memory, or returns to it */
    bool is_parked;          /* it is repeated when its chunk has returned */
};

void dfs_files_joined(struct files_join *join, enum dfs_status status)
{
    DFS_ASSERT(join->open > 0);
    if (join->status == DFS_OK)
        join->status = status;
    if (--join->open == 0)
        join->done(join);
}

/* All stages --------------------------------------------------------------------------------------------------------------- */

void dfs_files_stages_init(struct files_stages *stages, const struct dfs_env *env, uint64_t bytes_max,
                           uint64_t memory_max, uint64_t memory_file)
{
    *stages = (struct files_stages){.env = env,
                                    .bytes_max = env->disk != NULL ? bytes_max : memory_max,
                                    .memory_max = memory_max,
                                    .memory_file = memory_file,
                                    .chunk_bytes = memory_file > 0 && memory_file < CHUNK_BYTES_MAX ? memory_file
                                                                                                    : CHUNK_BYTES_MAX};
    env->rng->random(env->ctx, DFS_RNG_ID, &stages->life, sizeof stages->life);
    /* Buffers may be half empty. */
    dfs_buf_pool_init(&stages->pool, 2 * memory_max + POOL_SLACK_BYTES);
    dfs_list_init(&stages->asked);
    dfs_map_init(&stages->ios, offsetof(struct io, token), sizeof(uint64_t), 0);
}

static void io_free(struct io *io)
{
    dfs_list_remove(&io->asked);
    dfs_buf_unref(io->buf);
    dfs_free(io);
}

void dfs_files_stages_close(struct files_stages *stages)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&stages->asked)) != NULL) /* files that are being removed */
        io_free(dfs_container_of(at, struct io, asked));
    dfs_map_close(&stages->ios);
    dfs_buf_pool_close(&stages->pool);
}

static struct io *io_new(struct files_stages *stages, struct files_stage *stage, enum dfs_disk_verb verb,
                         struct files_join *join)
{
    struct io *io = dfs_alloc_zero(sizeof *io);

    io->token = ++stages->io_last;
    io->stage = stage;
    io->verb = verb;
    io->join = join;
    dfs_list_init(&io->link);
    dfs_list_push(&stages->asked, &io->asked);
    if (join != NULL)
        join->open++;
    if (stage != NULL)
        stage->running++;
    return io;
}

static void io_submit(struct files_stages *stages, struct io *io, const char *name)
{
    const struct dfs_disk_op op = {.verb = io->verb,
                                   .token = io->token,
                                   .name = name,
                                   .buf = io->buf,
                                   .buf_offset = io->buf_offset,
                                   .offset = io->position,
                                   .length = io->bytes,
                                   .never_sync = io->verb == DFS_DISK_CREATE};

    dfs_map_insert(&stages->ios, io);
    stages->env->disk->submit(stages->env->ctx, &op);
}

static void chunk_left(struct files_stage *stage, uint32_t index, enum dfs_status status);
static void on_made(struct files_stage *stage, enum dfs_status status);
static void chunk_returned(struct files_stage *stage, uint32_t index, struct dfs_buf *buf, enum dfs_status status);
static bool parks(struct io *io, enum dfs_status status);

static uint32_t index_of(const struct io *io)
{
    return (uint32_t)(io->position / io->stage->stages->chunk_bytes);
}

static void note_result(struct files_stage *stage, enum dfs_status status)
{
    struct files_stages *stages = stage->stages;
    char words[DFS_WORDS_BYTES_MAX];

    if (status == DFS_OK || stage->is_stuck || stage->is_unwanted)
        return;
    stage->is_stuck = true;
    stages->stuck++;
    if (stages->logged == status || stages->is_ending)
        return;
    stages->logged = status;
    /* A long path is truncated, so that the rest fits. */
    (void)snprintf(words, sizeof words,
                   "cannot write to the cache directory%s%.80s: %s; until that is fixed, writes are buffered only in "
                   "memory and wait for their upload",
                   stages->disk_name != NULL ? " " : "", stages->disk_name != NULL ? stages->disk_name : "",
                   status == DFS_NO_SPACE ? "its disk is full"
                                          : "it is missing or inaccessible, or its disk has failed");
    dfs_trace_note(stages->env, status, words);
}

/* It was freed while the disk worked for it. */
static void end_if_unwanted(struct files_stage *stage)
{
    struct files_stages *stages = stage->stages;

    if (!stage->is_unwanted || stage->running > 0)
        return;
    if (stage->place == FILES_STAGE_DISK && !stages->is_ending)
        io_submit(stages, io_new(stages, NULL, DFS_DISK_REMOVE, NULL), stage->name);
    dfs_free(stage);
}

static void io_end(struct io *io, enum dfs_status status)
{
    struct files_stage *stage = io->stage;
    struct files_join *join = io->join;
    const enum dfs_disk_verb verb = io->verb;
    const uint64_t position = io->position;

    io_free(io);
    if (stage != NULL && verb == DFS_DISK_CREATE)
        on_made(stage, status);
    else if (stage != NULL && join == NULL && verb == DFS_DISK_WRITE)
        chunk_left(stage, (uint32_t)(position / stage->stages->chunk_bytes), status);
    if (stage != NULL) {
        stage->running--;
        end_if_unwanted(stage);
    }
    if (join != NULL)
        dfs_files_joined(join, status);
}

void dfs_files_stages_abort(struct files_stages *stages)
{
    struct dfs_list *at;

    stages->is_ending = true;
    while ((at = dfs_list_first(&stages->asked)) != NULL) {
        struct io *io = dfs_container_of(at, struct io, asked);

        (void)dfs_map_remove(&stages->ios, &io->token);
        dfs_list_remove(&io->link);
        io_end(io, DFS_ABORTED);
    }
}

/* Whether an earlier life has left the file. */
static bool is_left(const struct files_stages *stages, const char *name)
{
    char own[DFS_FILE_NAME_BYTES_MAX];
    const int count = snprintf(own, sizeof own, PREFIX "%016llx-", (unsigned long long)stages->life);

    return strncmp(name, PREFIX, strlen(PREFIX)) == 0 && strncmp(name, own, (size_t)count) != 0;
}

void dfs_files_stages_start(struct files_stages *stages)
{
    if (stages->env->disk != NULL)
        io_submit(stages, io_new(stages, NULL, DFS_DISK_LIST, NULL), NULL);
}

void dfs_files_stages_on_disk(struct files_stages *stages, const struct dfs_disk_done *done)
{
    struct io *io = dfs_map_remove(&stages->ios, &done->token);
    enum dfs_status status = done->status;

    if (io == NULL)
        return;
    if (done->verb == DFS_DISK_LIST && status == DFS_OK) {
        for (uint64_t i = 0; i < done->count; i++)
            if (is_left(stages, done->entries[i].name))
                io_submit(stages, io_new(stages, NULL, DFS_DISK_REMOVE, NULL), done->entries[i].name);
    }
    if (done->verb == DFS_DISK_READ && status == DFS_OK && done->count != io->bytes)
        status = DFS_IO; /* somebody has cut the file */
    if (status == DFS_NOT_FOUND)
        status = DFS_IO; /* somebody has removed it */
    if (io->join == NULL && io->verb == DFS_DISK_READ)
        chunk_returned(io->stage, index_of(io), io->buf, status);
    if (io->join == NULL || !parks(io, status))
        io_end(io, status);
}

/* Memory --------------------------------------------------------------------------------------------------------------------- */

static bool has_disk(const struct files_stage *stage)
{
    return stage->stages->env->disk != NULL && !stage->stages->is_ending && !stage->is_stuck;
}

static void chunk_give(struct files_stage *stage, struct files_chunk *chunk, struct dfs_buf *buf)
{
    chunk->buf = buf;
    stage->stages->memory += buf->capacity;
    if (!chunk->is_leaving)
        stage->staying += buf->capacity;
}

static void chunk_empty(struct files_stage *stage, struct files_chunk *chunk)
{
    if (chunk->buf == NULL)
        return;
    stage->stages->memory -= chunk->buf->capacity;
    if (!chunk->is_leaving)
        stage->staying -= chunk->buf->capacity;
    dfs_buf_unref(chunk->buf);
    chunk->buf = NULL;
}

static struct files_chunk *chunk_at(struct files_stage *stage, uint32_t index)
{
    if (stage->chunks_room <= index) {
        const uint32_t room = index < 4 ? 4 : 2 * index;

        stage->chunks = dfs_realloc_array(stage->chunks, room, sizeof *stage->chunks);
        stage->chunks_room = room;
    }
    while (stage->chunks_count <= index)
        stage->chunks[stage->chunks_count++] = (struct files_chunk){.buf = NULL};
    return &stage->chunks[index];
}

/* What is in memory may grow while the disk can take the rest of the file. */
static bool has_memory(const struct files_stage *stage, const struct files_chunk *chunk)
{
    const struct files_stages *stages = stage->stages;
    const bool is_new = chunk->buf == NULL;

    if (stage->is_stuck) /* dfs_files_stages_limit bounds it */
        return true;
    return (stages->memory < stages->memory_max || (!is_new && has_disk(stage))) &&
           (stages->memory_file > 0 || !is_new || !has_disk(stage));
}

/* The buffer of a chunk, with room for `bytes`, that nobody else reads. NULL: there is no memory. */
static struct dfs_buf *buffer_for(struct files_stage *stage, uint32_t index, size_t bytes)
{
    struct files_stages *stages = stage->stages;
    struct files_chunk *chunk = chunk_at(stage, index);
    struct dfs_buf *old = chunk->buf;
    struct dfs_buf *buf;

    if (old != NULL && !chunk->is_given && old->references == 1 && old->capacity - DFS_BULK_SLACK_BYTES >= bytes)
        return old;
    if (!has_memory(stage, chunk))
        return NULL;
    if (index > 0) /* the file is long, so it will need all of it */
        bytes = stages->chunk_bytes;
    buf = dfs_buf_new(&stages->pool, chunk->count > bytes ? chunk->count : bytes);
    if (buf == NULL)
        return NULL;
    if (old != NULL)
        memcpy(buf->bytes, old->bytes + chunk->offset, chunk->count);
    chunk_empty(stage, chunk);
    chunk_give(stage, chunk, buf);
    chunk->offset = 0;
    chunk->is_given = false;
    return buf;
}

/* Keeps the buffer of a write that begins a chunk, and has most of it: so a long file is not copied. */
static bool memory_keep(struct files_stage *stage, uint32_t index, size_t at, struct dfs_buf *buf, size_t buf_offset,
                        size_t count)
{
    struct files_chunk *chunk = chunk_at(stage, index);

    if (at != 0 || chunk->buf != NULL || 2 * count < stage->stages->chunk_bytes || !has_memory(stage, chunk))
        return false;
    chunk_give(stage, chunk, dfs_buf_ref(buf));
    chunk->offset = buf_offset;
    chunk->count = count;
    chunk->is_given = true;
    return true;
}

/* false: there is no memory. */
static bool memory_write(struct files_stage *stage, uint32_t index, size_t at, struct dfs_buf *from, size_t from_offset,
                         size_t count)
{
    struct files_chunk *chunk = chunk_at(stage, index);

    if (!memory_keep(stage, index, at, from, from_offset, count)) {
        struct dfs_buf *buf = buffer_for(stage, index, at + count);

        if (buf == NULL)
            return false;
        if (chunk->count < at) /* what was to be there could not be written */
            memset(buf->bytes + chunk->count, 0, at - chunk->count);
        memcpy(buf->bytes + at, from->bytes + from_offset, count);
        if (chunk->count < at + count)
            chunk->count = at + count;
    }
    chunk->is_changed = true;
    if (stage->first > index)
        stage->first = index;
    return true;
}

struct dfs_buf *dfs_files_stage_peek(const struct files_stage *stage, uint64_t position, size_t *ret_offset,
                                     size_t *ret_bytes)
{
    const uint64_t index = position / stage->stages->chunk_bytes;
    const size_t at = position % stage->stages->chunk_bytes;
    const struct files_chunk *chunk = index < stage->chunks_count ? &stage->chunks[index] : NULL;

    if (chunk == NULL || chunk->buf == NULL || at >= chunk->count)
        return NULL;
    *ret_offset = chunk->offset + at;
    *ret_bytes = chunk->count - at;
    return chunk->buf;
}

/* To the disk ------------------------------------------------------------------------------------------------------------------ */

static void enter(struct files_stage *stage, enum files_stage_place next, const char *why)
{
    DFS_GATE(stage->stages->env, &dfs_files_stage_gate, stage->place, next, why);
}

/* Does it, or lets it wait until there is a file. */
static void disk_do(struct io *io)
{
    struct files_stage *stage = io->stage;
    struct files_stages *stages = stage->stages;

    io->is_parked = io->join != NULL && stage->chunks[index_of(io)].is_returning;
    if (io->is_parked)
        return;
    if (stage->place == FILES_STAGE_DISK) {
        io_submit(stages, io, stage->name);
        return;
    }
    dfs_list_push(&stage->waiting, &io->link);
    if (stage->place == FILES_STAGE_MAKING)
        return;
    enter(stage, FILES_STAGE_MAKING, "command");
    (void)snprintf(stage->name, sizeof stage->name, PREFIX "%016llx-%llu", (unsigned long long)stages->life,
                   (unsigned long long)++stages->file_last);
    io_submit(stages, io_new(stages, stage, DFS_DISK_CREATE, NULL), stage->name);
}

static void chunk_leave(struct files_stage *stage, uint32_t index)
{
    struct files_chunk *chunk = &stage->chunks[index];
    struct io *io = io_new(stage->stages, stage, DFS_DISK_WRITE, NULL);

    io->buf = dfs_buf_ref(chunk->buf);
    io->position = index * stage->stages->chunk_bytes;
    io->buf_offset = chunk->offset;
    io->bytes = chunk->count;
    stage->staying -= chunk->buf->capacity;
    chunk->is_leaving = true;
    chunk->is_changed = false;
    disk_do(io);
}

static uint64_t staying_of(const struct files_chunk *chunk)
{
    return chunk->buf != NULL && !chunk->is_leaving ? chunk->buf->capacity : 0;
}

/* Gives the disk what is too much for the memory, from the beginning on. The chunk `last` was written last, and stays. */
static void leave(struct files_stage *stage, uint32_t last)
{
    const uint64_t kept_bytes = last < stage->chunks_count ? staying_of(&stage->chunks[last]) : 0;
    bool is_first = true;

    for (uint32_t i = stage->first; i < stage->chunks_count && has_disk(stage) && stage->staying > kept_bytes &&
                                    stage->staying > stage->stages->memory_file;
         i++) {
        if (stage->chunks[i].buf != NULL && !stage->chunks[i].is_leaving && i != last)
            chunk_leave(stage, i);
        is_first = is_first && i != last;
        if (is_first)
            stage->first = i + 1;
    }
}

void dfs_files_stage_rest(struct files_stage *stage)
{
    const uint64_t most = stage->stages->memory > stage->stages->memory_max / 2 ? 0 : REST_BYTES;

    for (uint32_t i = 0; i < stage->chunks_count && has_disk(stage) && stage->staying > most; i++)
        if (stage->chunks[i].buf != NULL && !stage->chunks[i].is_leaving)
            chunk_leave(stage, i);
}

/* If nothing of the chunk is needed, its positions may be given once more. Not while more is to come into it, or the disk works for it. */
static void chunk_reuse(struct files_stage *stage, uint32_t index)
{
    struct files_chunk *chunk = &stage->chunks[index];
    const uint64_t end = (index + UINT64_C(1)) * stage->stages->chunk_bytes;

    if (chunk->used > 0 || chunk->is_leaving || chunk->is_returning || end > stage->end || end == stage->next_end)
        return;
    chunk_empty(stage, chunk);
    *chunk = (struct files_chunk){.next_empty = stage->empty};
    stage->empty = index + 1;
}

static void chunk_left(struct files_stage *stage, uint32_t index, enum dfs_status status)
{
    struct files_chunk *chunk;

    if (stage->is_unwanted)
        return;
    chunk = &stage->chunks[index];
    chunk->is_leaving = false;
    stage->staying += chunk->buf->capacity;
    note_result(stage, status);
    if (chunk->used == 0) {
        chunk_reuse(stage, index);
        if (chunk->buf != NULL && stage->first > index) /* more is to come into it */
            stage->first = index;
    } else if (status == DFS_OK && !chunk->is_changed) {
        chunk_empty(stage, chunk);
        chunk->is_on_disk = true;
    } else { /* it stays in memory, and nothing is lost */
        if (stage->first > index)
            stage->first = index;
        leave(stage, UINT32_MAX);
    }
}

/* Reads and writes --------------------------------------------------------------------------------------------------------------- */

static void failed(struct files_join *join, enum dfs_status status)
{
    join->open++;
    dfs_files_joined(join, status);
}

static struct io *io_of(struct files_stage *stage, enum dfs_disk_verb verb, uint64_t position, struct dfs_buf *buf,
                        size_t buf_offset, size_t bytes, struct files_join *join)
{
    struct io *io = io_new(stage->stages, stage, verb, join);

    io->buf = dfs_buf_ref(buf);
    io->buf_offset = buf_offset;
    io->position = position;
    io->bytes = bytes;
    return io;
}

/* Within one chunk, as the next one. */
static void write_part(struct files_stage *stage, uint64_t position, struct dfs_buf *buf, size_t buf_offset,
                       size_t bytes, struct files_join *join)
{
    const uint32_t index = (uint32_t)(position / stage->stages->chunk_bytes);
    struct files_chunk *chunk = chunk_at(stage, index);

    if (!chunk->is_on_disk &&
        memory_write(stage, index, position % stage->stages->chunk_bytes, buf, buf_offset, bytes)) {
        leave(stage, index);
        return;
    }
    if (chunk->buf != NULL || !(has_disk(stage) || chunk->is_on_disk)) {
        failed(join, DFS_NO_SPACE);
        return;
    }
    chunk->is_on_disk = true;
    disk_do(io_of(stage, DFS_DISK_WRITE, position, buf, buf_offset, bytes, join));
}

static void read_part(struct files_stage *stage, uint64_t position, struct dfs_buf *buf, size_t buf_offset,
                      size_t bytes, struct files_join *join)
{
    size_t at;
    size_t there;
    const struct dfs_buf *from = dfs_files_stage_peek(stage, position, &at, &there);

    if (from != NULL && there >= bytes)
        memcpy(buf->bytes + buf_offset, from->bytes + at, bytes);
    else if (chunk_at(stage, (uint32_t)(position / stage->stages->chunk_bytes))->is_on_disk)
        disk_do(io_of(stage, DFS_DISK_READ, position, buf, buf_offset, bytes, join));
    else
        failed(join, DFS_IO); /* there was no room for it */
}

/* Failures of the disk --------------------------------------------------------------------------------------------- */

static void repeat(const struct io *io)
{
    if (io->verb == DFS_DISK_WRITE)
        write_part(io->stage, io->position, io->buf, io->buf_offset, io->bytes, io->join);
    else
        read_part(io->stage, io->position, io->buf, io->buf_offset, io->bytes, io->join);
}

/* The disk gives no file: what waited for one is done in memory, as far as there is room. */
static void do_in_memory(struct io *io)
{
    if (io->join == NULL) {
        io_end(io, DFS_IO);
        return;
    }
    chunk_at(io->stage, index_of(io))->is_on_disk = false;
    repeat(io);
    io_end(io, DFS_OK);
}

static bool is_awaited_in(const struct io *io, const struct files_stage *stage, uint32_t index)
{
    return io->stage == stage && io->join != NULL && index_of(io) == index;
}

/* Repeats all parked operations before it ends any, because their callers may start new ones. */
static void chunk_returned(struct files_stage *stage, uint32_t index, struct dfs_buf *buf, enum dfs_status status)
{
    struct files_chunk *chunk = &stage->chunks[index];
    struct dfs_list parked;

    chunk->is_returning = false;
    if (status == DFS_OK) {
        *chunk = (struct files_chunk){.count = chunk->count, .used = chunk->used};
        chunk_give(stage, chunk, dfs_buf_ref(buf));
    }
    dfs_list_init(&parked);
    dfs_list_each(at, &stage->stages->asked)
    {
        struct io *io = dfs_container_of(at, struct io, asked);

        if (!is_awaited_in(io, stage, index))
            continue;
        dfs_list_push(&parked, &io->link);
        if (status == DFS_OK)
            repeat(io);
    }
    for (struct dfs_list *at; (at = dfs_list_pop(&parked)) != NULL;)
        io_end(dfs_container_of(at, struct io, link), status);
}

/* Reads the chunk back, once the disk has answered all other operations on it. */
static void chunk_return(struct files_stage *stage, uint32_t index)
{
    struct files_stages *stages = stage->stages;
    const size_t count = stage->chunks[index].count;

    dfs_list_each(at, &stages->asked)
    {
        const struct io *io = dfs_container_of(at, struct io, asked);

        if (is_awaited_in(io, stage, index) && !io->is_parked)
            return;
    }
    struct dfs_buf *buf = dfs_buf_new(&stages->pool, count > 0 ? count : 1);

    if (buf == NULL || count == 0)
        chunk_returned(stage, index, buf, buf != NULL ? DFS_OK : DFS_NO_SPACE);
    else
        disk_do(io_of(stage, DFS_DISK_READ, index * stages->chunk_bytes, buf, 0, count, NULL));
    dfs_buf_unref(buf);
}

/* The disk has answered a read or write that somebody waits for. Returns whether it is repeated in memory. */
static bool parks(struct io *io, enum dfs_status status)
{
    struct files_stage *stage = io->stage;
    struct files_chunk *chunk = &stage->chunks[index_of(io)];
    const size_t end = io->position % stage->stages->chunk_bytes + io->bytes;

    if (io->verb == DFS_DISK_WRITE && chunk->is_on_disk) {
        note_result(stage, status);
        chunk->is_returning |= status != DFS_OK;
        if (!chunk->is_returning && chunk->count < end)
            chunk->count = end;
    }
    if (!chunk->is_returning)
        return false;
    io->is_parked = true;
    chunk_return(stage, index_of(io));
    return true;
}

static void on_made(struct files_stage *stage, enum dfs_status status)
{
    struct dfs_list waiting;
    struct dfs_list *at;

    enter(stage, status == DFS_OK ? FILES_STAGE_DISK : FILES_STAGE_MEMORY,
          status == DFS_OK ? "disk" : dfs_status_name(status));
    note_result(stage, status);
    dfs_list_init(&waiting);
    dfs_list_move_all(&waiting, &stage->waiting);
    while ((at = dfs_list_pop(&waiting)) != NULL) {
        struct io *io = dfs_container_of(at, struct io, link);

        if (status != DFS_OK)
            do_in_memory(io);
        else
            disk_do(io);
    }
}

/* One stage ---------------------------------------------------------------------------------------------------------------------- */

struct files_stage *dfs_files_stage_new(struct files_stages *stages)
{
    struct files_stage *stage = dfs_alloc_zero(sizeof *stage);

    stage->stages = stages;
    dfs_list_init(&stage->waiting);
    return stage;
}

void dfs_files_stage_free(struct files_stage *stage)
{
    for (uint32_t i = 0; i < stage->chunks_count; i++)
        chunk_empty(stage, &stage->chunks[i]);
    dfs_free(stage->chunks);
    stage->chunks = NULL;
    stage->chunks_count = 0;
    stage->stages->bytes -= stage->held;
    stage->stages->stuck -= stage->is_stuck;
    if (stage->place == FILES_STAGE_DISK && !stage->is_stuck && stage->running == 0)
        stage->stages->logged = DFS_OK;
    stage->is_unwanted = true;
    end_if_unwanted(stage);
}

/* How many of the bytes are in the same chunk as the first one. */
static size_t part_of(const struct files_stage *stage, uint64_t position, size_t bytes)
{
    const uint64_t left = stage->stages->chunk_bytes - position % stage->stages->chunk_bytes;

    return bytes < left ? bytes : (size_t)left;
}

/* Where the next bytes go: into an empty chunk if there is one, otherwise behind the end. */
static uint64_t position_next(struct files_stage *stage, uint64_t bytes)
{
    const uint64_t chunk_bytes = stage->stages->chunk_bytes;
    uint64_t *next = &stage->end;

    if (stage->next_end - stage->next < bytes && bytes <= chunk_bytes && stage->empty > 0) {
        const uint64_t before = stage->next_end;
        const uint32_t index = stage->empty - 1;

        stage->empty = stage->chunks[index].next_empty;
        stage->next = index * chunk_bytes;
        stage->next_end = stage->next + chunk_bytes;
        if (before > 0)
            chunk_reuse(stage, (uint32_t)(before / chunk_bytes - 1));
    }
    if (stage->next_end - stage->next >= bytes)
        next = &stage->next;
    *next += bytes;
    return *next - bytes;
}

bool dfs_files_stage_take(struct files_stage *stage, uint64_t bytes, uint64_t *ret_position)
{
    struct files_stages *stages = stage->stages;
    uint64_t position;

    if (bytes > stages->bytes_max || stages->bytes > stages->bytes_max - bytes)
        return false;
    stage->held += bytes;
    stages->bytes += bytes;
    *ret_position = position_next(stage, bytes);
    for (position = *ret_position; position < *ret_position + bytes;) {
        const size_t part = part_of(stage, position, *ret_position + bytes - position);

        chunk_at(stage, (uint32_t)(position / stages->chunk_bytes))->used += (uint32_t)part;
        position += part;
    }
    return true;
}

void dfs_files_stage_give(struct files_stage *stage, uint64_t position, uint64_t bytes)
{
    DFS_ASSERT(stage->held >= bytes);
    stage->held -= bytes;
    stage->stages->bytes -= bytes;
    while (bytes > 0) {
        const size_t part = part_of(stage, position, bytes);
        const uint32_t index = (uint32_t)(position / stage->stages->chunk_bytes);

        DFS_ASSERT(stage->chunks[index].used >= part);
        stage->chunks[index].used -= (uint32_t)part;
        chunk_reuse(stage, index);
        position += part;
        bytes -= part;
    }
}

void dfs_files_stage_write(struct files_stage *stage, uint64_t position, struct dfs_buf *buf, size_t buf_offset,
                           size_t bytes, struct files_join *join)
{
    DFS_ASSERT(position + bytes <= stage->end);
    while (bytes > 0) {
        const size_t part = part_of(stage, position, bytes);

        write_part(stage, position, buf, buf_offset, part, join);
        position += part;
        buf_offset += part;
        bytes -= part;
    }
}

void dfs_files_stage_read(struct files_stage *stage, uint64_t position, struct dfs_buf *buf, size_t buf_offset,
                          size_t bytes, struct files_join *join)
{
    while (bytes > 0) {
        const size_t part = part_of(stage, position, bytes);

        read_part(stage, position, buf, buf_offset, part, join);
        position += part;
        buf_offset += part;
        bytes -= part;
    }
}
