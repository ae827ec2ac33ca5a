#include "core/meta/journal/mirror.h"

#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/env/trace.h"
#include "core/meta/journal/names.h"

#include <string.h>

/* Batches that may wait for the disk. */
#define QUEUE_BYTES_MAX (32u * 1024 * 1024)

/* Small batches that arrive while the disk is busy share a write of this size. */
#define CHUNK_BYTES (64u * 1024)

/* Marks the operations whose results do not matter. */
#define IGNORED_BIT 1u

/* Consecutive batches of one file. */
struct chunk {
    struct dfs_list link;
    struct dfs_buf *buf;
    uint64_t first;
    uint64_t last;
    bool begins_file;
    bool is_submitted;
};

void meta_mirror_init(struct meta_mirror *mirror, const struct dfs_env *env, uint64_t token)
{
    *mirror = (struct meta_mirror){.env = env, .token = token, .sync_at = DFS_NEVER};
    dfs_buf_pool_init(&mirror->pool, QUEUE_BYTES_MAX);
    dfs_list_init(&mirror->queue);
}

static struct chunk *chunk_of(struct dfs_list *link)
{
    return link == NULL ? NULL : dfs_container_of(link, struct chunk, link);
}

static void chunk_free(struct chunk *chunk)
{
    dfs_list_remove(&chunk->link);
    dfs_buf_unref(chunk->buf);
    dfs_free(chunk);
}

static void queue_drop(struct meta_mirror *mirror)
{
    while (!dfs_list_empty(&mirror->queue))
        chunk_free(chunk_of(dfs_list_pop(&mirror->queue)));
}

void meta_mirror_close(struct meta_mirror *mirror)
{
    queue_drop(mirror);
    dfs_buf_pool_close(&mirror->pool);
    dfs_free(mirror->files);
}

/* Files ------------------------------------------------------------------------------------------------------------ */

static void submit(const struct meta_mirror *mirror, uint64_t file, struct dfs_disk_op op)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    meta_mirror_name(file, name);
    op.token |= mirror->token;
    op.name = op.verb == DFS_DISK_SYNC_DIR ? NULL : name;
    mirror->env->disk->submit(mirror->env->ctx, &op);
}

static void begin(struct meta_mirror *mirror, struct dfs_disk_op op)
{
    mirror->busy = true;
    submit(mirror, mirror->file, op);
}

static bool is_on_disk(const struct meta_mirror *mirror, uint64_t file)
{
    for (size_t i = 0; i < mirror->files_count; i++) {
        if (mirror->files[i] == file)
            return true;
    }
    return false;
}

void meta_mirror_found(struct meta_mirror *mirror, uint64_t file)
{
    size_t at = mirror->files_count++;

    mirror->files = dfs_realloc_array(mirror->files, mirror->files_count, sizeof *mirror->files);
    for (; at > 0 && mirror->files[at - 1] > file; at--)
        mirror->files[at] = mirror->files[at - 1];
    mirror->files[at] = file;
}

static void file_close(struct meta_mirror *mirror)
{
    if (mirror->file != 0)
        submit(mirror, mirror->file, (struct dfs_disk_op){.verb = DFS_DISK_FORGET, .token = IGNORED_BIT});
    mirror->file = 0;
}

static void file_begin(struct meta_mirror *mirror, uint64_t first)
{
    file_close(mirror);
    /* A start could not use this file, or it would not need the batch again. */
    if (is_on_disk(mirror, first))
        submit(mirror, first, (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .token = IGNORED_BIT});
    else
        meta_mirror_found(mirror, first);
    mirror->file = first;
    mirror->offset = 0;
    begin(mirror, (struct dfs_disk_op){.verb = DFS_DISK_CREATE});
}

void meta_mirror_trim(struct meta_mirror *mirror, uint64_t first)
{
    size_t gone = 0;

    for (; gone < mirror->files_count && mirror->files[gone] != mirror->file; gone++) {
        if ((gone + 1 < mirror->files_count ? mirror->files[gone + 1] : UINT64_MAX) > first)
            break;
        submit(mirror, mirror->files[gone], (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .token = IGNORED_BIT});
    }
    if (gone == 0)
        return;
    mirror->files_count -= gone;
    memmove(mirror->files, mirror->files + gone, mirror->files_count * sizeof *mirror->files);
}

/* Batches ---------------------------------------------------------------------------------------------------------- */

static void set_broken(struct meta_mirror *mirror, enum dfs_status status)
{
    if (!mirror->broken)
        dfs_trace_note(mirror->env, status,
                       "cannot write this server's local copy of the journal; check the disk. The server will try "
                       "again after its next metadata checkpoint");
    DFS_MARK(mirror->env, JOURNAL_LOCAL_COPY_BROKEN);
    mirror->broken = true;
}

void meta_mirror_add(struct meta_mirror *mirror, uint64_t number, const uint8_t *bytes, size_t count)
{
    struct chunk *chunk = dfs_list_empty(&mirror->queue) ? NULL : chunk_of(mirror->queue.prev);
    const bool begins_file = number != mirror->next;

    if (mirror->broken)
        return;
    if (chunk == NULL || begins_file || chunk->is_submitted || chunk->buf->count + count > CHUNK_BYTES) {
        struct dfs_buf *buf = dfs_buf_new(&mirror->pool, count > CHUNK_BYTES ? count : CHUNK_BYTES);

        if (buf == NULL) {
            set_broken(mirror, DFS_TIMEOUT);
            return;
        }
        buf->count = 0;
        chunk = dfs_alloc(sizeof *chunk);
        *chunk = (struct chunk){.buf = buf, .first = number, .begins_file = begins_file};
        dfs_list_init(&chunk->link);
        dfs_list_push(&mirror->queue, &chunk->link);
    }
    memcpy(chunk->buf->bytes + chunk->buf->count, bytes, count);
    chunk->buf->count += count;
    chunk->last = number;
    mirror->next = number + 1;
}

void meta_mirror_rotate(struct meta_mirror *mirror)
{
    mirror->next = 0;
    mirror->broken = false;
}

dfs_time_ns meta_mirror_step(struct meta_mirror *mirror, dfs_time_ns now, bool hurry)
{
    struct chunk *chunk = chunk_of(dfs_list_first(&mirror->queue));

    if (mirror->busy)
        return DFS_NEVER;
    if (mirror->sync_at != DFS_NEVER && (now >= mirror->sync_at || (chunk == NULL ? hurry : chunk->begins_file))) {
        begin(mirror, (struct dfs_disk_op){.verb = DFS_DISK_SYNC});
    } else if (chunk == NULL) {
        return mirror->sync_at;
    } else if (chunk->begins_file) {
        chunk->begins_file = false;
        file_begin(mirror, chunk->first);
    } else {
        chunk->is_submitted = true;
        begin(mirror,
              (struct dfs_disk_op){
                  .verb = DFS_DISK_WRITE, .buf = chunk->buf, .offset = mirror->offset, .length = chunk->buf->count});
    }
    return DFS_NEVER;
}

void meta_mirror_on_disk(struct meta_mirror *mirror, const struct dfs_disk_done *done, dfs_time_ns now)
{
    if ((done->token & IGNORED_BIT) != 0)
        return;
    mirror->busy = false;
    if (done->status != DFS_OK) {
        set_broken(mirror, done->status);
        queue_drop(mirror);
        file_close(mirror);
        mirror->sync_at = DFS_NEVER;
    } else if (done->verb == DFS_DISK_CREATE) {
        begin(mirror, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
    } else if (done->verb == DFS_DISK_WRITE) {
        struct chunk *chunk = chunk_of(dfs_list_first(&mirror->queue));

        DFS_ASSERT(chunk != NULL && chunk->is_submitted);
        mirror->offset += chunk->buf->count;
        mirror->written = chunk->last;
        mirror->sync_at = dfs_time_min(mirror->sync_at, dfs_time_add(now, META_MIRROR_SYNC_NS));
        chunk_free(chunk);
    } else if (done->verb == DFS_DISK_SYNC) {
        mirror->synced = mirror->written;
        mirror->sync_at = DFS_NEVER;
    }
}
