#include "net_real/local_file.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "net_real/limits.h"
#include "net_real/local_table.h"
#include "net_real/os.h"
#include "net_real/sparse.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

/* The name of the temporary file contains this many bytes of the target's name: file names have at most 255. */
#define TEMPORARY_NAME_BYTES 200
#define TEMPORARY_TRIES 100

/* Pause between two checks whether a pipe has a reader. */
#define READER_POLL_MS 20

/* A source or sink. The table's mutex protects `pending`, `forgotten` and `error`. Only the loop's thread uses `next`
 * and `held`. */
struct file {
    uint64_t number; /* the map's key */
    struct dfs_list link;
    struct dfs_local *local;
    struct dfs_pool_strand strand;
    unsigned pending;
    bool forgotten;
    int error;

    bool seekable;
    const struct dfs_local_source_ops *source; /* either `source` or `sink` is set */
    const struct dfs_local_sink_ops *sink;
    void *ctx;

    uint64_t next;        /* of a sink that cannot seek: offset of the next push */
    struct dfs_list held; /* pushes that came too early, by offset */
};

enum kind { PULL, PUSH, FINISH };

struct operation {
    struct dfs_pool_job job;
    struct dfs_list link; /* in `held` */
    struct dfs_local *local;
    struct file *file; /* NULL: there is no such number */
    enum kind kind;
    uint64_t token;
    uint64_t offset;
    uint8_t *bytes;
    size_t length;
    bool commit;
    enum dfs_status status; /* not OK before the run: the job does nothing */
    size_t count;
    int error;
};

/* The context of sources and sinks that are files or descriptors. */
struct handle {
    struct dfs_local *local;
    int fd;
    bool own;        /* close_handle closes the descriptor */
    bool waits;      /* a pipe or terminal: writes wait for it, or for the end of the host */
    uint64_t start;  /* position of a regular file on standard input when it was registered */
    bool grows;      /* bytes may be added to the source while it is read */
    struct stat was; /* the source's state when it was registered */
    int directory;   /* directory of the temporary file until the sink is committed; -1 otherwise */
    bool durable;
    uint32_t new_mode; /* which the temporary file gets when it is whole. Until then only its owner reads it */
    bool has_modified;
    struct timespec new_modified;
    char *name;
    char temporary[NAME_MAX + 1];
    struct dfs_sparse *sparse; /* NULL: holes are read as zeros */
};

/* Errors ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status refuse(char *ret_words, const char *path, int error)
{
    if (ret_words != NULL)
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%.180s: %s", path, strerror(error));
    switch (error) {
    case ENOENT:
    case ENOTDIR:
        return DFS_NOT_FOUND;
    case EACCES:
    case EPERM:
    case EROFS:
        return DFS_DENIED;
    case EISDIR:
        return DFS_BAD_USAGE;
    default:
        return DFS_IO;
    }
}

static enum dfs_status status_of_errno(int error)
{
    if (error == ENOSPC || error == EDQUOT)
        return DFS_NO_SPACE;
    return error == ECANCELED ? DFS_ABORTED : DFS_IO;
}

/* The table --------------------------------------------------------------------------------------------------------- */

static void file_free(struct file *file)
{
    if (file->source != NULL && file->source->close != NULL)
        file->source->close(file->ctx);
    if (file->sink != NULL && file->sink->close != NULL)
        file->sink->close(file->ctx);
    dfs_free(file);
}

static enum dfs_status file_register(struct dfs_local *local, const struct file *what, uint64_t *ret_number)
{
    struct file *file;
    bool full;

    file = dfs_alloc(sizeof *file);
    *file = *what;
    file->local = local;
    dfs_pool_strand_init(&file->strand);
    dfs_list_init(&file->held);
    pthread_mutex_lock(&local->mutex);
    full = local->files.count >= DFS_LOCAL_FILES_MAX;
    if (!full) {
        file->number = ++local->made;
        *ret_number = file->number;
        dfs_map_insert(&local->files, file);
        dfs_list_push(&local->all, &file->link);
    }
    pthread_mutex_unlock(&local->mutex);
    if (full)
        dfs_free(file);
    return full ? DFS_TOO_LARGE : DFS_OK;
}

/* The caller holds the mutex, and frees the file afterwards. */
static void file_unlink(struct file *file)
{
    (void)dfs_map_remove(&file->local->files, &file->number);
    dfs_list_remove(&file->link);
}

void dfs_local_forget(struct dfs_local *local, uint64_t number)
{
    struct file *file;
    bool idle = false;

    pthread_mutex_lock(&local->mutex);
    file = dfs_map_find(&local->files, &number);
    if (file != NULL) {
        file->forgotten = true;
        idle = file->pending == 0;
        if (idle)
            file_unlink(file);
    }
    pthread_mutex_unlock(&local->mutex);
    if (idle)
        file_free(file);
}

int dfs_local_error(struct dfs_local *local, uint64_t number)
{
    struct file *file;
    int error;

    pthread_mutex_lock(&local->mutex);
    file = dfs_map_find(&local->files, &number);
    error = file == NULL ? 0 : file->error;
    pthread_mutex_unlock(&local->mutex);
    return error;
}

/* Operations -------------------------------------------------------------------------------------------------------- */

static void run(struct dfs_pool_job *job)
{
    struct operation *op = dfs_container_of(job, struct operation, job);
    struct file *file = op->file;

    if (op->status != DFS_OK)
        return;
    errno = 0;
    switch (op->kind) {
    case PULL:
        op->status = file->source->read(file->ctx, op->offset, op->bytes, op->length, &op->count);
        break;
    case PUSH:
        op->status = file->sink->write(file->ctx, op->offset, op->bytes, op->length);
        break;
    case FINISH:
        if (file->sink->finish != NULL)
            op->status = file->sink->finish(file->ctx, op->commit);
        break;
    }
    if (op->status != DFS_OK)
        op->error = errno;
}

static void done(struct dfs_pool_job *job)
{
    struct operation *op = dfs_container_of(job, struct operation, job);
    struct dfs_local *local = op->local;
    struct file *file = op->file;
    bool over = false;

    pthread_mutex_lock(&local->mutex);
    if (file != NULL) {
        if (op->error != 0)
            file->error = op->error;
        over = --file->pending == 0 && file->forgotten;
        if (over)
            file_unlink(file);
    }
    pthread_mutex_unlock(&local->mutex);
    if (over)
        file_free(file);
    local->answer(local->ctx, op->kind != PULL, op->token, op->count, op->status, op->kind == FINISH);
    dfs_free(op);
}

/* Finds the file if it is of that kind, and counts one more pending operation. */
static struct operation *operation_new(struct dfs_local *local, enum kind kind, uint64_t number, uint64_t token)
{
    struct operation *op = dfs_alloc_zero(sizeof *op);
    struct file *file;

    op->local = local;
    op->kind = kind;
    op->token = token;
    op->job.run = run;
    op->job.done = done;
    dfs_list_init(&op->link);
    pthread_mutex_lock(&local->mutex);
    file = dfs_map_find(&local->files, &number);
    if (file != NULL && !file->forgotten && (kind == PULL ? file->source != NULL : file->sink != NULL)) {
        file->pending++;
        op->file = file;
    } else {
        op->status = DFS_NOT_FOUND;
    }
    pthread_mutex_unlock(&local->mutex);
    return op;
}

static void submit(struct operation *op)
{
    op->job.shared = op->kind != FINISH && op->file != NULL && op->file->seekable;
    dfs_pool_submit(op->local->pool, &op->job, op->file == NULL ? NULL : &op->file->strand, NULL);
}

static void take_bytes(struct operation *op, uint64_t offset, struct dfs_buf *buf, size_t buf_offset, size_t length)
{
    DFS_ASSERT(buf_offset + length <= buf->capacity);
    op->offset = offset;
    op->bytes = buf->bytes + buf_offset;
    op->length = length;
}

void dfs_local_pull(struct dfs_local *local, uint64_t source, uint64_t offset, struct dfs_buf *buf, size_t buf_offset,
                    size_t length, uint64_t token)
{
    struct operation *op = operation_new(local, PULL, source, token);

    take_bytes(op, offset, buf, buf_offset, length);
    submit(op);
}

/* Keeps a push for later, sorted by offset. Blocks of a file arrive in any order, but a pipe takes bytes only in
 * sequence. */
static void hold(struct file *file, struct operation *op)
{
    struct dfs_list *before = &file->held;

    dfs_list_each(link, &file->held)
    {
        if (dfs_container_of(link, struct operation, link)->offset > op->offset) {
            before = link;
            break;
        }
    }
    dfs_list_insert(before, &op->link);
}

static void submit_in_order(struct file *file, struct operation *op)
{
    for (;;) {
        struct dfs_list *first;

        file->next += op->length;
        submit(op);
        first = dfs_list_first(&file->held);
        if (first == NULL)
            return;
        op = dfs_container_of(first, struct operation, link);
        if (op->offset != file->next)
            return;
        dfs_list_remove(first);
    }
}

void dfs_local_push(struct dfs_local *local, uint64_t sink, uint64_t offset, struct dfs_buf *buf, size_t buf_offset,
                    size_t length, uint64_t token)
{
    struct operation *op = operation_new(local, PUSH, sink, token);

    take_bytes(op, offset, buf, buf_offset, length);
    if (op->file == NULL || op->file->seekable)
        submit(op);
    else if (offset == op->file->next)
        submit_in_order(op->file, op);
    else
        hold(op->file, op);
}

void dfs_local_finish(struct dfs_local *local, uint64_t sink, bool commit, uint64_t token)
{
    struct operation *op = operation_new(local, FINISH, sink, token);
    struct dfs_list *link;
    bool hole = false;

    while (op->file != NULL && (link = dfs_list_pop(&op->file->held)) != NULL) {
        struct operation *held = dfs_container_of(link, struct operation, link);

        held->status = DFS_ABORTED;
        submit(held);
        hole = true;
    }
    op->commit = commit && !hole;
    if (commit && hole)
        op->status = DFS_IO; /* bytes before a held push never came */
    submit(op);
}

/* Descriptors ------------------------------------------------------------------------------------------------------- */

/* Returns 0, ECANCELED when the host ends, or errno. */
static int wait_ready(const struct handle *handle, short events)
{
    struct pollfd fds[2] = {{.fd = handle->fd, .events = events}, {.fd = handle->local->end_fd, .events = POLLIN}};

    while (poll(fds, 2, -1) < 0)
        if (errno != EINTR)
            return errno;
    return fds[1].revents != 0 ? ECANCELED : 0;
}

static enum dfs_status fail_with(int error)
{
    errno = error;
    return status_of_errno(error);
}

/* Reads the next bytes until the buffer is full or the stream ends. */
static enum dfs_status read_stream(void *ctx, uint64_t offset, uint8_t *bytes, size_t length, size_t *ret_count)
{
    struct handle *handle = ctx;

    (void)offset;
    while (*ret_count < length) {
        const int error = wait_ready(handle, POLLIN);
        ssize_t got;

        if (error != 0)
            return fail_with(error);
        got = read(handle->fd, bytes + *ret_count, length - *ret_count);
        if (got < 0 && (errno == EINTR || errno == EAGAIN))
            continue;
        if (got < 0)
            return fail_with(errno);
        if (got == 0)
            break;
        *ret_count += (size_t)got;
    }
    return DFS_OK;
}

static bool is_same_time(const struct timespec *a, const struct timespec *b)
{
    return a->tv_sec == b->tv_sec && a->tv_nsec == b->tv_nsec;
}

/* Tells whether the file was written to and its modification time set back. Then only the change time differs. A new
 * owner, mode or link also changes that time, but not the content, so these are compared too. */
static bool is_set_back(const struct stat *was, const struct stat *now)
{
    return !is_same_time(&was->st_ctim, &now->st_ctim) && was->st_mode == now->st_mode && was->st_uid == now->st_uid &&
           was->st_gid == now->st_gid && was->st_nlink == now->st_nlink;
}

/* Tells whether the file was written to since it was registered. It runs after each read, so the last answer covers all
 * of them. It also tries to read the byte after the end: network file systems report a new size late, and others report
 * a wrong one. */
static bool has_changed(const struct handle *handle, uint64_t read_end)
{
    const struct stat *was = &handle->was;
    struct stat now;
    char byte;

    if (fstat(handle->fd, &now) != 0)
        return true;
    if (handle->grows)
        return now.st_size < was->st_size;
    return now.st_size != was->st_size || !is_same_time(&was->st_mtim, &now.st_mtim) || is_set_back(was, &now) ||
           (read_end >= (uint64_t)was->st_size && pread(handle->fd, &byte, 1, was->st_size) > 0);
}

static enum dfs_status read_file(void *ctx, uint64_t offset, uint8_t *bytes, size_t length, size_t *ret_count)
{
    struct handle *handle = ctx;

    while (*ret_count < length) {
        const ssize_t got =
            pread(handle->fd, bytes + *ret_count, length - *ret_count, (off_t)(handle->start + offset + *ret_count));

        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            return fail_with(errno);
        if (got == 0)
            break;
        *ret_count += (size_t)got;
    }
    return has_changed(handle, handle->start + offset + *ret_count) ? fail_with(DFS_LOCAL_CHANGED) : DFS_OK;
}

static enum dfs_status read_data(void *ctx, uint64_t offset, uint8_t *bytes, size_t length, size_t *ret_count)
{
    const struct dfs_sparse *sparse = ((const struct handle *)ctx)->sparse;

    if (sparse == NULL)
        return read_file(ctx, offset, bytes, length, ret_count);
    while (*ret_count < length && offset + *ret_count < sparse->data_bytes) {
        const struct dfs_sparse_range *range = dfs_sparse_find(sparse, offset + *ret_count);
        const uint64_t from = range->from + (offset + *ret_count - range->position);
        size_t count = 0;
        const enum dfs_status status =
            read_file(ctx, from, bytes + *ret_count, dfs_min(length - *ret_count, range->to - from), &count);

        if (status != DFS_OK)
            return status;
        if (count == 0)
            return fail_with(DFS_LOCAL_CHANGED);
        *ret_count += count;
    }
    return DFS_OK;
}

/* Opens a pipe or device by name. A pipe can only be opened when it has a reader. Returns 0 or errno. */
static int open_target(struct handle *handle)
{
    struct pollfd end = {.fd = handle->local->end_fd, .events = POLLIN};

    while (handle->fd < 0) {
        handle->fd = open(handle->name, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
        if (handle->fd < 0 && errno != ENXIO)
            return errno;
        if (handle->fd < 0 && poll(&end, 1, READER_POLL_MS) > 0)
            return ECANCELED;
    }
    return 0;
}

static enum dfs_status write_stream(void *ctx, uint64_t offset, const uint8_t *bytes, size_t length)
{
    struct handle *handle = ctx;
    size_t at = 0;

    (void)offset;
    while (at < length) {
        const int error = handle->waits ? wait_ready(handle, POLLOUT) : 0;
        ssize_t written;

        if (error != 0)
            return fail_with(error);
        written = write(handle->fd, bytes + at, length - at);
        if (written < 0 && (errno == EINTR || errno == EAGAIN))
            continue;
        if (written < 0)
            return fail_with(errno);
        at += (size_t)written;
    }
    return DFS_OK;
}

static enum dfs_status write_target(void *ctx, uint64_t offset, const uint8_t *bytes, size_t length)
{
    const int error = open_target(ctx);

    return error == 0 ? write_stream(ctx, offset, bytes, length) : fail_with(error);
}

/* Opens the pipe even when nothing was written, so that its reader sees the end of an empty file. */
static enum dfs_status finish_target(void *ctx, bool commit)
{
    const int error = commit ? open_target(ctx) : 0;

    return error == 0 ? DFS_OK : fail_with(error);
}

static enum dfs_status write_file(void *ctx, uint64_t offset, const uint8_t *bytes, size_t length)
{
    struct handle *handle = ctx;
    size_t at = 0;

    while (at < length) {
        const ssize_t written = pwrite(handle->fd, bytes + at, length - at, (off_t)(offset + at));

        if (written < 0 && errno == EINTR)
            continue;
        if (written < 0)
            return fail_with(errno);
        at += (size_t)written;
    }
    return DFS_OK;
}

/* Removes the temporary file unless it was published. */
static void remove_temporary(struct handle *handle)
{
    if (handle->directory < 0)
        return;
    (void)unlinkat(handle->directory, handle->temporary, 0);
    (void)close(handle->directory);
    handle->directory = -1;
}

/* What this file system cannot keep is left out, as cp does. */
static void set_attributes(const struct handle *handle)
{
    const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, handle->new_modified};

    (void)fchmod(handle->fd, handle->new_mode);
    if (handle->has_modified)
        (void)futimens(handle->fd, times);
}

/* Returns 0 or errno. Closes the file before it replaces the old one, because network file systems and quotas report
 * lost bytes only at the close. */
static int publish_temporary(struct handle *handle)
{
    set_attributes(handle);
    if (handle->durable && fdatasync(handle->fd) != 0)
        return errno;
    handle->own = false;
    if (close(handle->fd) != 0)
        return errno;
    if (renameat(handle->directory, handle->temporary, handle->directory, handle->name) != 0)
        return errno;
    if (handle->durable && fsync(handle->directory) != 0)
        return errno;
    (void)close(handle->directory);
    handle->directory = -1;
    return 0;
}

static enum dfs_status finish_file(void *ctx, bool commit)
{
    struct handle *handle = ctx;
    const int error = commit ? publish_temporary(handle) : 0;

    remove_temporary(handle);
    return error == 0 ? DFS_OK : fail_with(error);
}

static void close_handle(void *ctx)
{
    struct handle *handle = ctx;

    remove_temporary(handle);
    if (handle->own && handle->fd >= 0)
        (void)close(handle->fd);
    dfs_sparse_free(handle->sparse);
    dfs_free(handle->name);
    dfs_free(handle);
}

static const struct dfs_local_source_ops stream_source = {.read = read_stream, .close = close_handle};
static const struct dfs_local_source_ops file_source = {.read = read_data, .close = close_handle};
static const struct dfs_local_sink_ops stream_sink = {.write = write_stream, .close = close_handle};
static const struct dfs_local_sink_ops target_sink = {
    .write = write_target, .finish = finish_target, .close = close_handle};
static const struct dfs_local_sink_ops file_sink = {.write = write_file, .finish = finish_file, .close = close_handle};

static struct handle *handle_new(struct dfs_local *local, int fd, bool own)
{
    struct handle *handle = dfs_alloc_zero(sizeof *handle);

    handle->local = local;
    handle->fd = fd;
    handle->own = own;
    handle->directory = -1;
    return handle;
}

/* Registration ------------------------------------------------------------------------------------------------------ */

static enum dfs_status register_source(struct dfs_local *local, const struct dfs_local_source_ops *ops, void *take_ctx,
                                       bool seekable, uint64_t *ret_number)
{
    const struct file file = {.source = ops, .ctx = take_ctx, .seekable = seekable};
    const enum dfs_status status = file_register(local, &file, ret_number);

    if (status != DFS_OK && ops->close != NULL)
        ops->close(take_ctx);
    return status;
}

static enum dfs_status register_sink(struct dfs_local *local, const struct dfs_local_sink_ops *ops, void *take_ctx,
                                     bool seekable, uint64_t *ret_number)
{
    const struct file file = {.sink = ops, .ctx = take_ctx, .seekable = seekable};
    const enum dfs_status status = file_register(local, &file, ret_number);

    if (status != DFS_OK && ops->close != NULL)
        ops->close(take_ctx);
    return status;
}

enum dfs_status dfs_local_source_custom(struct dfs_local *local, const struct dfs_local_source_ops *ops, void *ctx,
                                        bool seekable, uint64_t *ret_number)
{
    return register_source(local, ops, ctx, seekable, ret_number);
}

enum dfs_status dfs_local_sink_custom(struct dfs_local *local, const struct dfs_local_sink_ops *ops, void *ctx,
                                      bool seekable, uint64_t *ret_number)
{
    return register_sink(local, ops, ctx, seekable, ret_number);
}

/* Tells whether the reported size of a regular file is right. Files of /proc report 0 and those of /sys 4096, whatever
 * they contain. A file without blocks is therefore checked by reading its last byte and the one after it. */
static bool has_true_size(int fd, off_t at, const struct stat *stat)
{
    const bool is_empty = stat->st_size <= at;
    struct pollfd ready = {.fd = fd, .events = POLLIN};
    char bytes[2];

    /* At the largest size, there is no offset after the last byte. */
    if ((!is_empty && stat->st_blocks > 0) || stat->st_size == INT64_MAX)
        return true;
    return poll(&ready, 1, 0) == 1 && pread(fd, bytes, sizeof bytes, is_empty ? at : stat->st_size - 1) == !is_empty;
}

uint64_t dfs_local_time_ns(const struct timespec *time)
{
    const int64_t limit = INT64_MAX / DFS_SECONDS;

    if (time->tv_sec >= limit || time->tv_sec < -limit)
        return (uint64_t)(time->tv_sec < 0 ? -limit : limit) * DFS_SECONDS;
    return (uint64_t)time->tv_sec * DFS_SECONDS + (uint64_t)time->tv_nsec;
}

struct timespec dfs_local_timespec(uint64_t ns)
{
    const int64_t second = DFS_SECONDS;
    const int64_t rest = (int64_t)ns % second;

    return (struct timespec){.tv_sec = (int64_t)ns / second - (rest < 0), .tv_nsec = rest < 0 ? rest + second : rest};
}

static enum dfs_status source_open(struct dfs_local *local, int fd, bool own, uint64_t *ret_number,
                                   struct dfs_local_info *ret_info)
{
    struct handle *handle = handle_new(local, fd, own);
    off_t at = 0;
    struct stat stat;

    *ret_info = (struct dfs_local_info){0};
    if (fstat(fd, &stat) == 0 && S_ISREG(stat.st_mode))
        *ret_info = (struct dfs_local_info){.is_file = true,
                                            .mode = stat.st_mode & 07777,
                                            .uid = stat.st_uid,
                                            .gid = stat.st_gid,
                                            .modified_ns = dfs_local_time_ns(&stat.st_mtim)};
    if (ret_info->is_file && (own || (at = lseek(fd, 0, SEEK_CUR)) >= 0) && has_true_size(fd, at, &stat)) {
        handle->start = (uint64_t)at;
        handle->was = stat;
        ret_info->seekable = true;
        ret_info->bytes = stat.st_size > at ? (uint64_t)(stat.st_size - at) : 0;
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
    }
    return register_source(local, ret_info->seekable ? &file_source : &stream_source, handle, ret_info->seekable,
                           ret_number);
}

static bool is_pipe(const char *path)
{
    struct stat status;

    return stat(path, &status) == 0 && S_ISFIFO(status.st_mode);
}

enum dfs_status dfs_local_source_file(struct dfs_local *local, const char *path, char *ret_words, uint64_t *ret_number,
                                      struct dfs_local_info *ret_info)
{
    struct stat stat;
    int fd;

    /* Opening a pipe would block until it has a writer. So it is opened without blocking; the first pull waits, and
     * ends with the host. */
    fd = open(path, O_RDONLY | O_CLOEXEC | (is_pipe(path) ? O_NONBLOCK : 0));
    if (fd < 0)
        return refuse(ret_words, path, errno);
    if (fstat(fd, &stat) == 0 && S_ISDIR(stat.st_mode)) {
        (void)close(fd);
        return refuse(ret_words, path, EISDIR);
    }
    return source_open(local, fd, true, ret_number, ret_info);
}

/* NULL: the source is not a seekable file. */
static struct handle *source_handle(struct dfs_local *local, uint64_t number)
{
    pthread_mutex_lock(&local->mutex);
    const struct file *file = dfs_map_find(&local->files, &number);
    struct handle *handle = file != NULL && file->source == &file_source ? file->ctx : NULL;

    pthread_mutex_unlock(&local->mutex);
    return handle;
}

void dfs_local_source_grows(struct dfs_local *local, uint64_t number)
{
    struct handle *handle = source_handle(local, number);

    if (handle != NULL)
        handle->grows = true;
}

const struct dfs_sparse *dfs_local_source_skip_holes(struct dfs_local *local, uint64_t number, size_t most_ranges)
{
    struct handle *handle = source_handle(local, number);

    if (handle == NULL || handle->start >= (uint64_t)handle->was.st_size)
        return NULL;
    handle->sparse =
        dfs_sparse_scan(handle->fd, handle->start, (uint64_t)handle->was.st_size - handle->start, most_ranges);
    /* Only a pull reports a change, and a file without data would have none. */
    if (handle->sparse != NULL && has_changed(handle, UINT64_MAX)) {
        dfs_sparse_free(handle->sparse);
        handle->sparse = NULL;
    }
    return handle->sparse;
}

enum dfs_status dfs_local_source_descriptor(struct dfs_local *local, int descriptor, uint64_t *ret_number,
                                            struct dfs_local_info *ret_info)
{
    return source_open(local, descriptor, false, ret_number, ret_info);
}

/* Opens a pipe a second time, without blocking. On the caller's descriptor the flag would affect all processes that
 * share it, and a write that blocks could not be ended. */
enum dfs_status dfs_local_sink_descriptor(struct dfs_local *local, int descriptor, uint64_t *ret_number)
{
    struct handle *handle = handle_new(local, descriptor, false);
    char path[64];
    struct stat stat;
    int again;

    if (fstat(descriptor, &stat) == 0 && S_ISFIFO(stat.st_mode)) {
        (void)snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
        again = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
        handle->own = again >= 0;
        handle->waits = again >= 0;
        handle->fd = again >= 0 ? again : descriptor;
    }
    return register_sink(local, &stream_sink, handle, false, ret_number);
}

static char *copy_text(const char *text)
{
    const size_t count = strlen(text) + 1;
    char *copy = dfs_alloc(count);

    memcpy(copy, text, count);
    return copy;
}

/* Resolves links, so that the file is replaced and not the link. To be freed with free(). */
static char *follow(const char *path)
{
    struct stat stat;
    char *real = NULL;

    if (lstat(path, &stat) == 0 && S_ISLNK(stat.st_mode))
        real = realpath(path, NULL);
    return real != NULL ? real : copy_text(path);
}

/* Splits a path into directory and name. false: it has no name. */
static bool split(char *path, const char **ret_directory, const char **ret_name)
{
    char *slash = strrchr(path, '/');

    *ret_name = slash == NULL ? path : slash + 1;
    *ret_directory = slash == NULL ? "." : slash == path ? "/" : path;
    if (slash != NULL)
        *slash = '\0';
    return (*ret_name)[0] != '\0' && strcmp(*ret_name, ".") != 0 && strcmp(*ret_name, "..") != 0;
}

/* Returns the descriptor, or -1 with errno. */
static int create_temporary(struct handle *handle)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz234567";

    for (int i = 0; i < TEMPORARY_TRIES; i++) {
        uint8_t random[6];
        char ending[sizeof random + 1] = {0};
        int fd;

        dfs_os_random(random, sizeof random);
        for (size_t j = 0; j < sizeof random; j++)
            ending[j] = letters[random[j] % 32];
        (void)snprintf(handle->temporary, sizeof handle->temporary, ".%.*s.part-%s", TEMPORARY_NAME_BYTES, handle->name,
                       ending);
        fd = openat(handle->directory, handle->temporary, O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
        if (fd >= 0 || errno != EEXIST)
            return fd;
    }
    errno = EEXIST;
    return -1;
}

/* Gives the new file the owner of the old one, as far as the system allows. Returns the mode that it gets: the old one's, but no other group gains access
 * by that. */
static uint32_t take_over(int fd, const struct stat *old)
{
    const bool is_theirs = fchown(fd, old->st_uid, old->st_gid) == 0 || fchown(fd, (uid_t)-1, old->st_gid) == 0;

    return old->st_mode & (is_theirs ? 0777 : 0707);
}

/* Returns 0 or errno. */
static int open_temporary(struct handle *handle, const char *directory, const char *name, bool durable)
{
    struct stat stat;

    if (strlen(name) > NAME_MAX)
        return ENAMETOOLONG; /* report it before anything is read */
    handle->name = copy_text(name);
    handle->durable = durable;
    handle->directory = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (handle->directory < 0)
        return errno;
    handle->fd = create_temporary(handle);
    if (handle->fd < 0) {
        const int error = errno;

        (void)close(handle->directory);
        handle->directory = -1;
        return error;
    }
    handle->own = true;
    handle->new_mode =
        fstatat(handle->directory, name, &stat, 0) == 0 ? take_over(handle->fd, &stat) : 0666 & ~dfs_os_umask();
    return 0;
}

static enum dfs_status sink_temporary(struct dfs_local *local, const char *path, bool durable, char *ret_words,
                                      uint64_t *ret_number)
{
    char *real = follow(path);
    struct handle *handle = handle_new(local, -1, false);
    const char *directory;
    const char *name;
    int error = EISDIR;

    if (split(real, &directory, &name))
        error = open_temporary(handle, directory, name, durable);
    else if (access(path, F_OK) != 0)
        error = errno; /* "DIRECTORY/" does not exist, or is a file */
    free(real);
    if (error == 0)
        return register_sink(local, &file_sink, handle, true, ret_number);
    close_handle(handle);
    return refuse(ret_words, path, error);
}

enum dfs_status dfs_local_sink_file(struct dfs_local *local, const char *path, bool durable, char *ret_words,
                                    uint64_t *ret_number)
{
    struct handle *handle;
    struct stat status;

    if (stat(path, &status) != 0 || S_ISREG(status.st_mode))
        return sink_temporary(local, path, durable, ret_words, ret_number);
    if (S_ISDIR(status.st_mode))
        return refuse(ret_words, path, EISDIR);
    if (access(path, W_OK) != 0)
        return refuse(ret_words, path, errno);
    handle = handle_new(local, -1, true);
    handle->waits = true;
    handle->name = copy_text(path);
    return register_sink(local, &target_sink, handle, false, ret_number);
}

void dfs_local_sink_attributes(struct dfs_local *local, uint64_t number, uint32_t mode, uint64_t modified_ns)
{
    const struct file *file;

    pthread_mutex_lock(&local->mutex);
    file = dfs_map_find(&local->files, &number);
    if (file != NULL && file->sink == &file_sink) {
        struct handle *handle = file->ctx;

        if (mode != DFS_LOCAL_MODE_USUAL)
            handle->new_mode = mode;
        handle->has_modified = true;
        handle->new_modified = dfs_local_timespec(modified_ns);
    }
    pthread_mutex_unlock(&local->mutex);
}

/* Start and end ----------------------------------------------------------------------------------------------------- */

void dfs_local_init(struct dfs_local *local, struct dfs_pool *pool)
{
    *local = (struct dfs_local){.pool = pool, .end_fd = eventfd(0, EFD_CLOEXEC)};
    DFS_ASSERT(local->end_fd >= 0);
    pthread_mutex_init(&local->mutex, NULL);
    dfs_map_init(&local->files, offsetof(struct file, number), sizeof(uint64_t), 0);
    dfs_list_init(&local->all);
}

void dfs_local_abort(struct dfs_local *local)
{
    const uint64_t one = 1;
    const ssize_t rc = write(local->end_fd, &one, sizeof one);

    (void)rc; /* cannot fail: the counter is never full */
    pthread_mutex_lock(&local->mutex);
    dfs_list_each(link, &local->all)
    {
        struct file *file = dfs_container_of(link, struct file, link);
        struct dfs_list *held;

        while ((held = dfs_list_pop(&file->held)) != NULL) {
            struct operation *op = dfs_container_of(held, struct operation, link);

            op->status = DFS_ABORTED;
            submit(op);
        }
    }
    pthread_mutex_unlock(&local->mutex);
}

void dfs_local_close(struct dfs_local *local)
{
    struct dfs_list *link;

    while ((link = dfs_list_pop(&local->all)) != NULL)
        file_free(dfs_container_of(link, struct file, link));
    dfs_map_close(&local->files);
    pthread_mutex_destroy(&local->mutex);
    (void)close(local->end_fd);
}
