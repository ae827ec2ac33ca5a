/* Requests on open files. */
#include "apps/mount/handlers/requests.h"

#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

/* The kernel clears set-ID bits on writes and on truncate(2), but leaves O_TRUNC to the file system. libfuse does not
 * pass CAP_FSETID on, so root stands for it. */
static struct dfs_files_access access_of(fuse_req_t request, const struct fuse_file_info *file)
{
    return (struct dfs_files_access){.reads = (file->flags & O_ACCMODE) != O_WRONLY,
                                     .writes = (file->flags & O_ACCMODE) != O_RDONLY,
                                     .appends = (file->flags & O_APPEND) != 0,
                                     .truncates = (file->flags & O_TRUNC) != 0,
                                     .syncs = (file->flags & O_DSYNC) != 0,
                                     .is_unprivileged = fuse_req_ctx(request)->uid != 0};
}

void mount_reply_open(struct mount_call *call, const struct dfs_files_result *result)
{
    call->file.fh = result->handle;
    call->mount->has_seen_direct |= (call->file.flags & O_DIRECT) != 0;
    call->file.keep_cache = result->keeps_data;
    call->file.direct_io = result->is_direct;
    if (result->status != DFS_OK)
        mount_reply_status(call, result);
    else if (fuse_reply_open(call->request, &call->file) == -ENOENT)
        mount_release(call->mount, result->handle);
}

static void on_open(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file)
{
    struct mount_call *call = mount_call_of(request, mount_reply_open);
    const struct dfs_files_open argument = {.node = node, .access = access_of(request, file)};

    call->file = *file;
    mount_call_start(call, DFS_FILES_OPEN, &argument);
}

static void reply_create(struct mount_call *call, const struct dfs_files_result *result)
{
    const struct fuse_entry_param entry = mount_entry_of(call->mount, &result->attributes);

    call->file.fh = result->handle;
    call->mount->has_seen_direct |= (call->file.flags & O_DIRECT) != 0;
    call->file.direct_io = result->is_direct;
    if (result->status == DFS_EXISTS && (call->file.flags & O_EXCL) == 0) {
        (void)fuse_reply_err(call->request,
                             ESTALE); /* made elsewhere a moment ago: the kernel looks again, and opens it */
    } else if (result->status == DFS_TOO_MANY_LINKS) { /* too many new files are open */
        (void)fuse_reply_err(call->request, ENFILE);
    } else if (result->status != DFS_OK) {
        mount_reply_name_status(call, result);
    } else if (fuse_reply_create(call->request, &entry, &call->file) == -ENOENT) {
        mount_release(call->mount, result->handle);
        mount_forget(call->mount, result->attributes.node, 1);
    }
}

static void on_create(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *file)
{
    struct mount_call *call = mount_call_of(request, reply_create);
    struct dfs_files_make argument = mount_make_of(request, parent, name, mode);

    argument.access = access_of(request, file);
    argument.exclusive = (file->flags & O_EXCL) != 0;
    argument.is_unnamed = (file->flags & O_TMPFILE) == O_TMPFILE; /* see requests.c */
    call->file = *file;
    mount_call_start(call, DFS_FILES_CREATE, &argument);
}

/* Many small writes leave many pieces. */
static void reply_joined(struct mount_call *call, const struct dfs_files_result *result)
{
    char *bytes = dfs_alloc(call->room);
    size_t count = 0;

    for (size_t i = 0; i < result->pieces_count; i++) {
        const struct dfs_files_piece *piece = &result->pieces[i];

        DFS_ASSERT(piece->bytes <= call->room - count);
        memcpy(bytes + count, piece->buf->bytes + piece->offset, piece->bytes);
        count += piece->bytes;
    }
    (void)fuse_reply_buf(call->request, bytes, count);
    dfs_free(bytes);
}

static void reply_pieces(struct mount_call *call, const struct dfs_files_result *result)
{
    struct iovec pieces[MOUNT_PIECES_MAX];

    if (result->status != DFS_OK) {
        mount_reply_status(call, result);
    } else if (result->pieces_count > MOUNT_PIECES_MAX) {
        reply_joined(call, result);
    } else {
        for (size_t i = 0; i < result->pieces_count; i++)
            pieces[i] = (struct iovec){.iov_base = result->pieces[i].buf->bytes + result->pieces[i].offset,
                                       .iov_len = result->pieces[i].bytes};
        (void)fuse_reply_iov(call->request, pieces, (int)result->pieces_count);
    }
}

static void on_read(fuse_req_t request, fuse_ino_t node, size_t bytes, off_t offset, struct fuse_file_info *file)
{
    struct mount_call *call = mount_call_of(request, reply_pieces);
    const struct dfs_files_read argument = {.handle = file->fh, .offset = (uint64_t)offset, .bytes = bytes};

    call->node = node;
    call->offset = (uint64_t)offset;
    call->room = bytes;
    mount_call_start(call, DFS_FILES_READ, &argument);
}

/* Decided for each write: fcntl can change O_APPEND, and the kernel writes mapped pages back through any open handle.
 * With a writeback cache the kernel says where the end is. */
static bool appends(const struct mount_call *call, const struct fuse_file_info *file)
{
    return (file->flags & O_APPEND) != 0 && !file->writepage && !call->mount->options->writeback;
}

static void reply_count(struct mount_call *call, const struct dfs_files_result *result)
{
    if (result->status != DFS_OK)
        mount_reply_status(call, result);
    else
        (void)fuse_reply_write(call->request, call->room);
}

/* The kernel sets O_DSYNC in a write's flags for O_SYNC, O_DSYNC, RWF_SYNC, RWF_DSYNC and the mount option "sync". It
 * sends FSYNC after such a write through the page cache, but not on direct handles or after asynchronous O_DIRECT. */
static bool must_sync(const struct fuse_file_info *file, bool is_direct)
{
    return (file->flags & O_DSYNC) != 0 && !file->writepage && (is_direct || (file->flags & O_DIRECT) != 0);
}

static void on_written(struct mount_call *call, const struct dfs_files_result *result)
{
    if (result->status != DFS_OK || !must_sync(&call->file, result->is_direct)) {
        reply_count(call, result);
        return;
    }
    struct mount_call *sync = mount_call_of(call->request, reply_count);
    const struct dfs_files_handle argument = {.handle = call->file.fh};

    sync->room = call->room;
    mount_call_start_later(sync, DFS_FILES_SYNC, &argument, sizeof argument);
}

static struct dfs_buf *copy_of(struct mount *mount, const void *bytes, size_t count)
{
    struct dfs_buf *buf = dfs_buf_new(&mount->receiver.pool, count);

    if (buf != NULL)
        memcpy(buf->bytes, bytes, count);
    return buf;
}

/* The machine keeps large writes in the buffer in which they came. Small ones would keep too much memory with them. */
static void on_write(fuse_req_t request, fuse_ino_t node, const char *bytes, size_t count, off_t offset,
                     struct fuse_file_info *file)
{
    struct mount_call *call = mount_call_of(request, on_written);
    struct dfs_buf *received = call->mount->received;
    struct dfs_buf *copy = count <= MOUNT_TRANSFER_BYTES / 2 ? copy_of(call->mount, bytes, count) : NULL;
    const struct dfs_files_write argument = {.handle = file->fh,
                                             .offset = (uint64_t)offset,
                                             .buf = copy != NULL ? copy : received,
                                             .buf_offset =
                                                 copy != NULL ? 0 : (size_t)((const uint8_t *)bytes - received->bytes),
                                             .bytes = count,
                                             .appends = appends(call, file),
                                             .is_unprivileged = fuse_req_ctx(request)->uid != 0,
                                             .is_mapped = file->writepage && !call->mount->options->writeback};

    call->mount->has_seen_direct |= (file->flags & O_DIRECT) != 0; /* fcntl can set it */
    call->written_back = file->writepage ? node : 0;
    call->file = *file;
    call->room = count;
    mount_call_start(call, DFS_FILES_WRITE, &argument);
    dfs_buf_unref(copy);
}

/* After EOPNOTSUPP, the kernel reads and writes the range itself. */
static void reply_copied(struct mount_call *call, const struct dfs_files_result *result)
{
    DFS_ASSERT(result->count <= UINT32_MAX); /* libfuse would truncate it */
    if (result->status == DFS_REFUSED)
        (void)fuse_reply_err(call->request, EOPNOTSUPP);
    else if (result->status != DFS_OK)
        mount_reply_status(call, result);
    else
        (void)fuse_reply_write(call->request, result->count);
}

static void on_copy_file_range(fuse_req_t request, fuse_ino_t from_node, off_t from_offset,
                               struct fuse_file_info *from_file, fuse_ino_t node, off_t offset,
                               struct fuse_file_info *file, size_t bytes, int flags)
{
    const struct mount *mount = fuse_req_userdata(request);
    const struct dfs_files_copy argument = {.from_handle = from_file->fh,
                                            .from_offset = (uint64_t)from_offset,
                                            .handle = file->fh,
                                            .offset = (uint64_t)offset,
                                            .bytes = bytes};

    (void)from_node, (void)node, (void)flags;
    /* The kernel syncs only what it writes itself. */
    if (bytes < DFS_FILES_BOUNDS.clone || mount_host_may_be_synchronous(mount))
        (void)fuse_reply_err(request, EOPNOTSUPP);
    else
        mount_call_start(mount_call_of(request, reply_copied), DFS_FILES_COPY, &argument);
}

/* No space is reserved. Without this, posix_fallocate would write a zero into each block, over other hosts' writes. */
static void on_fallocate(fuse_req_t request, fuse_ino_t node, int mode, off_t offset, off_t bytes,
                         struct fuse_file_info *file)
{
    const int zeroing = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE;
    const struct dfs_w_span range = {(uint64_t)offset, (uint64_t)offset + (uint64_t)bytes};
    const struct dfs_files_set argument = {.node = node,
                                           .handle = file->fh,
                                           .sets = DFS_FILES_SETS_SIZE,
                                           .size_bytes = (mode & FALLOC_FL_KEEP_SIZE) != 0 ? 0 : range.to,
                                           .only_extends = true,
                                           .zeros = (mode & zeroing) != 0 ? range : (struct dfs_w_span){0}};

    if ((mode & ~(zeroing | FALLOC_FL_KEEP_SIZE)) != 0)
        (void)fuse_reply_err(request, EOPNOTSUPP);
    else if (mode == FALLOC_FL_KEEP_SIZE)
        (void)fuse_reply_err(request, 0);
    else
        mount_call_start(mount_call_of(request, mount_reply_status), DFS_FILES_SET_ATTRIBUTES, &argument);
}

static void reply_offset(struct mount_call *call, const struct dfs_files_result *result)
{
    if (result->status != DFS_OK)
        mount_reply_status(call, result);
    else if (result->count == DFS_SIZE_UNKNOWN)
        (void)fuse_reply_err(call->request, ENXIO);
    else
        (void)fuse_reply_lseek(call->request, (off_t)result->count);
}

/* The kernel sends only SEEK_HOLE and SEEK_DATA. A negative offset counts as beyond the end. */
static void on_lseek(fuse_req_t request, fuse_ino_t node, off_t offset, int whence, struct fuse_file_info *file)
{
    const struct dfs_files_seek argument = {
        .handle = file->fh, .offset = (uint64_t)offset, .wants_hole = whence == SEEK_HOLE};

    (void)node;
    mount_call_start(mount_call_of(request, reply_offset), DFS_FILES_SEEK, &argument);
}

static void on_flush(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file)
{
    const struct dfs_files_handle argument = {.handle = file->fh, .owner = file->lock_owner};

    (void)node;
    mount_call_start(mount_call_of(request, mount_reply_status), DFS_FILES_FLUSH, &argument);
}

static void on_fsync(fuse_req_t request, fuse_ino_t node, int only_data, struct fuse_file_info *file)
{
    const struct dfs_files_handle argument = {.handle = file->fh};

    (void)node;
    (void)only_data;
    mount_call_start(mount_call_of(request, mount_reply_status), DFS_FILES_SYNC, &argument);
}

static void on_release(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file)
{
    const struct mount *mount = fuse_req_userdata(request);
    const struct dfs_files_handle argument = {.handle = file->fh};

    (void)node;
    mount_host_command(mount, 0, DFS_FILES_RELEASE, &argument);
    (void)fuse_reply_err(request, 0);
}

void mount_handles_register(struct fuse_lowlevel_ops *ops)
{
    ops->open = on_open;
    ops->create = on_create;
    ops->read = on_read;
    ops->write = on_write;
    ops->copy_file_range = on_copy_file_range;
    ops->fallocate = on_fallocate;
    ops->lseek = on_lseek;
    ops->flush = on_flush;
    ops->fsync = on_fsync;
    ops->release = on_release;
    ops->releasedir = on_release;
}
