#include "core/meta/journal/mirror.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/env/trace.h"
#include "core/meta/journal/names.h"

#include <string.h>

/* Batches that may wait for the disk. */
#define QUEUE_BYTES_MAX (32u * 1024 * 1024)

/* Small batches that arrive while the disk is busy share a write of this size. */
#define CHUNK_BYTES (64u * 1024)

/* A sync that has to record a new file size takes twice as long, so a busy file grows in steps of zeros. They, and the
 * reservation of a new file, also leave room for the few batches that a server writes while its disk is full. */
#define ZEROS_BYTES ((size_t)128 * 1024)
#define RESERVE_BYTES (2 * ZEROS_BYTES)

/* A sync of a file without changes need not reach the disk. */
#define TEST_BYTES 512

#define RETRY_FIRST_NS (50 * DFS_MILLISECONDS)
#define RETRY_MOST_NS (5 * DFS_SECONDS)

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
    dfs_buf_unref(mirror->zeros);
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

void meta_mirror_found(struct meta_mirror *mirror, uint64_t file)
{
    size_t at = mirror->files_count++;

    mirror->files = dfs_realloc_array(mirror->files, mirror->files_count, sizeof *mirror->files);
    for (; at > 0 && mirror->files[at - 1] > file; at--)
        mirror->files[at] = mirror->files[at - 1];
    mirror->files[at] = file;
}

void meta_mirror_begin(struct meta_mirror *mirror, uint64_t last)
{
    mirror->added = mirror->written = mirror->synced = last;
}

uint64_t meta_mirror_file_of(const struct meta_mirror *mirror, uint64_t number)
{
    size_t at = mirror->files_count;

    while (at > 0 && mirror->files[at - 1] > number)
        at--;
    return at > 0 ? mirror->files[at - 1] : 0;
}

static void file_close(struct meta_mirror *mirror)
{
    if (mirror->file != 0)
        submit(mirror, mirror->file, (struct dfs_disk_op){.verb = DFS_DISK_FORGET, .token = IGNORED_BIT});
    mirror->file = 0;
}

/* Files that would override the new one are removed first, durably and from the newest, so that no crash leaves a later
 * file after batches that it does not continue. */
static void file_begin(struct meta_mirror *mirror, struct chunk *chunk)
{
    file_close(mirror);
    if (meta_mirror_file_of(mirror, UINT64_MAX) >= chunk->first) {
        mirror->busy = true;
        submit(mirror, meta_mirror_file_of(mirror, UINT64_MAX), (struct dfs_disk_op){.verb = DFS_DISK_REMOVE});
        return;
    }
    chunk->begins_file = false;
    meta_mirror_found(mirror, chunk->first);
    mirror->file = chunk->first;
    mirror->offset = mirror->zeroed_to = 0;
    begin(mirror, (struct dfs_disk_op){.verb = DFS_DISK_CREATE,
                                       .length = mirror->is_vital && !mirror->lacks_space ? RESERVE_BYTES : 0});
}

/* Operations on one file are done in order, so later batches overwrite them. */
static void zeros_submit(struct meta_mirror *mirror, uint64_t offset, size_t length)
{
    if (mirror->zeros == NULL) {
        mirror->zeros = dfs_buf_new_forced(&mirror->pool, ZEROS_BYTES);
        memset(mirror->zeros->bytes, 0, ZEROS_BYTES);
    }
    submit(mirror, mirror->file,
           (struct dfs_disk_op){
               .verb = DFS_DISK_WRITE, .token = IGNORED_BIT, .buf = mirror->zeros, .offset = offset, .length = length});
}

static void zeros_write(struct meta_mirror *mirror)
{
    const uint64_t from = dfs_max(mirror->offset, mirror->zeroed_to);

    if (!mirror->is_vital || mirror->offset < ZEROS_BYTES || from - mirror->offset >= ZEROS_BYTES)
        return;
    mirror->zeroed_to = from + ZEROS_BYTES;
    zeros_submit(mirror, from, ZEROS_BYTES);
}

bool meta_mirror_test(struct meta_mirror *mirror)
{
    if (mirror->file == 0 || mirror->broken || !meta_mirror_is_flushed(mirror))
        return false;
    zeros_submit(mirror, mirror->offset, TEST_BYTES);
    begin(mirror, (struct dfs_disk_op){.verb = DFS_DISK_SYNC});
    return true;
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
    if (!mirror->broken && mirror->retry_ns == 0)
        dfs_trace_note(mirror->env, status,
                       mirror->is_vital
                           ? "cannot write this server's copy of the journal; check the disk. The server keeps trying"
                           : "cannot write this server's local copy of the journal; check the disk. The server will "
                             "try again after its next metadata checkpoint");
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
    DFS_ASSERT(number > mirror->added);
    if (number > mirror->added + 1)
        mirror->gap_end = mirror->doubt_end = number;
    mirror->added = number;
    mirror->next = number + 1;
}

void meta_mirror_cut(struct meta_mirror *mirror, uint64_t number)
{
    dfs_list_each(at, &mirror->queue) chunk_of(at)->last = dfs_min(chunk_of(at)->last, number - 1);
    mirror->added = dfs_min(mirror->added, number - 1);
    mirror->written = dfs_min(mirror->written, number - 1);
    mirror->synced = dfs_min(mirror->synced, number - 1);
    mirror->next = 0;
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
        file_begin(mirror, chunk);
    } else {
        chunk->is_submitted = true;
        begin(mirror, (struct dfs_disk_op){.verb = DFS_DISK_WRITE,
                                           .buf = chunk->buf,
                                           .offset = mirror->offset,
                                           .length = chunk->buf->count,
                                           .sync_follows = hurry && chunk->link.next == &mirror->queue});
    }
    return DFS_NEVER;
}

/* What is not synced is written again in a new file, because a failed sync leaves the content unknown. */
static void on_failure(struct meta_mirror *mirror, enum dfs_status status, dfs_time_ns now)
{
    set_broken(mirror, status);
    queue_drop(mirror);
    file_close(mirror);
    mirror->added = mirror->written = mirror->synced;
    mirror->sync_at = DFS_NEVER;
    mirror->lacks_space = status == DFS_NO_SPACE;
    if (status == DFS_NOT_FOUND) /* somebody has deleted the file */
        mirror->doubt_end = dfs_max(mirror->doubt_end, mirror->synced + 1);
    if (mirror->is_vital) {
        mirror->retry_ns = dfs_min(dfs_max(2 * mirror->retry_ns, RETRY_FIRST_NS), RETRY_MOST_NS);
        mirror->retry_at = dfs_time_add(now, mirror->retry_ns);
    }
}

void meta_mirror_on_disk(struct meta_mirror *mirror, const struct dfs_disk_done *done, dfs_time_ns now)
{
    if ((done->token & IGNORED_BIT) != 0)
        return;
    mirror->busy = false;
    if (done->verb == DFS_DISK_REMOVE && (done->status == DFS_OK || done->status == DFS_NOT_FOUND)) {
        mirror->files_count -= mirror->files_count > 0;
        begin(mirror, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
    } else if (done->status != DFS_OK) {
        on_failure(mirror, done->status, now);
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
        mirror->retry_ns = 0;
        mirror->lacks_space = false;
        zeros_write(mirror);
    }
}
