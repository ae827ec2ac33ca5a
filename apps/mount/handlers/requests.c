/* The requests and capabilities that the mount offers to the kernel. */
#include "apps/mount/handlers/requests.h"

#include "apps/mount/system/place.h"
#include "core/base/minmax.h"

#include <errno.h>
#include <string.h>

/* From the kernel's protocol. The opcode follows the length of a request. */
#define OPCODE_OFFSET 4u
#define OPCODE_CREATE 35u
#define OPCODE_TMPFILE 51u

static void on_init(void *ctx, struct fuse_conn_info *kernel)
{
    struct mount *mount = ctx;
    const unsigned wanted = FUSE_CAP_ASYNC_READ | FUSE_CAP_ASYNC_DIO | FUSE_CAP_ATOMIC_O_TRUNC | FUSE_CAP_READDIRPLUS |
                            FUSE_CAP_PARALLEL_DIROPS | FUSE_CAP_CACHE_SYMLINKS | FUSE_CAP_POSIX_LOCKS |
                            FUSE_CAP_FLOCK_LOCKS | (mount->has_acls ? FUSE_CAP_POSIX_ACL | FUSE_CAP_DONT_MASK : 0) |
                            (mount->options->writeback ? FUSE_CAP_WRITEBACK_CACHE : 0);

    /* Not AUTO_INVAL_DATA: it misses a change that keeps size and time, so the machine invalidates pages itself. */
    kernel->want = kernel->capable & (wanted | FUSE_CAP_IOCTL_DIR);
    kernel->max_write = MOUNT_TRANSFER_BYTES;
    if (mount->options->writes_behind) /* libfuse requires the same value as in MOUNT_WRITE_BEHIND_MARK */
        kernel->max_read = MOUNT_TRANSFER_BYTES;
    /* max_readahead stays at the kernel's 128 KiB, which it also reads around every fault of a mapped page. */
    kernel->max_background = MOUNT_BACKGROUND;
    kernel->congestion_threshold = 48;
    mount->init.capabilities = kernel->capable & wanted; /* the kernel is not told of IOCTL_DIR */
    if (mount->has_acls && (kernel->capable & FUSE_CAP_POSIX_ACL) == 0) {
        mount->has_acls = false;
        mount_host_command(mount, 0, DFS_FILES_LACK_ACLS, NULL);
    }
    mount->init.bytes = dfs_min(mount->request->size, sizeof mount->init.request);
    memcpy(mount->init.request, mount->request->mem, mount->init.bytes);
}

static void on_ioctl(fuse_req_t request, fuse_ino_t node, unsigned command, void *argument, struct fuse_file_info *file,
                     unsigned flags, const void *in, size_t in_bytes, size_t out_bytes)
{
    const struct mount *mount = fuse_req_userdata(request);

    (void)node, (void)argument, (void)file, (void)flags, (void)in, (void)in_bytes;
    if (command == MOUNT_IOCTL_CLUSTER && out_bytes == sizeof mount->cluster_hash)
        (void)fuse_reply_ioctl(request, 0, &mount->cluster_hash, sizeof mount->cluster_hash);
    else
        (void)fuse_reply_err(request, ENOTTY);
}

/* libfuse answers ENOSYS to the rest, and the kernel does not ask again. */
struct fuse_lowlevel_ops mount_requests(void)
{
    struct fuse_lowlevel_ops ops = {
        .init = on_init, .getlk = mount_on_getlk, .setlk = mount_on_setlk, .flock = mount_on_flock, .ioctl = on_ioctl};

    mount_attributes_register(&ops);
    mount_directories_register(&ops);
    mount_handles_register(&ops);
    mount_names_register(&ops);
    mount_xattrs_register(&ops);
    return ops;
}

/* libfuse 3.14 does not know TMPFILE. It has the layout of CREATE, and its flags tell the two apart. */
static void translate_tmpfile(uint8_t *request)
{
    uint32_t opcode;

    memcpy(&opcode, request + OPCODE_OFFSET, sizeof opcode);
    if (opcode == OPCODE_TMPFILE)
        memcpy(request + OPCODE_OFFSET, &(const uint32_t){OPCODE_CREATE}, sizeof opcode);
}

void mount_request_handle(struct mount *mount, struct dfs_buf *buf, size_t offset, size_t count)
{
    const struct fuse_buf request = {.size = count, .mem = buf->bytes + offset};

    translate_tmpfile(request.mem);
    mount->received = buf;
    mount->request = &request;
    fuse_session_process_buf(mount->session, &request);
    mount->received = NULL;
    mount->request = NULL;
}

void mount_request_replay(struct mount *mount, const void *request, size_t count)
{
    struct dfs_buf *buf = dfs_buf_new(&mount->receiver.pool, count);

    DFS_ASSERT(buf != NULL);
    memcpy(buf->bytes, request, count);
    mount_request_handle(mount, buf, 0, count);
    dfs_buf_unref(buf);
}
