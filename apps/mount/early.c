#include "apps/mount/early.h"

#include "apps/mount/mount.h"
#include "core/base/mem.h"

#include <errno.h>
#include <limits.h>
#include <linux/fuse.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

struct early_request {
    struct dfs_list link;
    struct fuse_in_header header;
    dfs_time_ns arrived_at;
    dfs_time_ns signalled_at; /* 0: its thread has received no signal */
    uint8_t interrupt[sizeof(struct fuse_in_header) + sizeof(struct fuse_interrupt_in)];
    size_t count;
    uint8_t bytes[];
};

static void reply(const struct mount *mount, uint64_t unique, int error, void *body, size_t bytes)
{
    struct fuse_out_header header = {.len = (uint32_t)(sizeof header + bytes), .error = -error, .unique = unique};
    const struct iovec parts[] = {{&header, sizeof header}, {body, bytes}};

    (void)!writev(fuse_session_fd(mount->session), parts, 2);
}

/* mount(8), umount(8) and systemd inspect the mount point, and must not wait. The kernel checks permissions against
 * these attributes, so they expire at once, and only the user who holds the mount's credentials gets them. */
static bool answer_probe(struct mount *mount, const struct fuse_in_header *header)
{
    struct fuse_attr_out root = {
        .attr = {.ino = FUSE_ROOT_ID, .mode = S_IFDIR | 0700, .nlink = 1, .uid = geteuid(), .gid = getegid()}};
    struct fuse_statfs_out space = {.st = {.bsize = 4096, .frsize = 4096, .namelen = NAME_MAX}};

    if (header->uid != geteuid())
        return false;
    mount->connect.has_sent_placeholder |= header->opcode == FUSE_GETATTR;
    if (header->opcode == FUSE_GETATTR)
        reply(mount, header->unique, 0, &root, sizeof root);
    else if (header->opcode == FUSE_STATFS)
        reply(mount, header->unique, 0, &space, sizeof space);
    else
        return false;
    return true;
}

static void note_interrupt(struct mount *mount, const uint8_t *request)
{
    struct fuse_interrupt_in interrupt;

    memcpy(&interrupt, request + sizeof(struct fuse_in_header), sizeof interrupt);
    dfs_list_each(at, &mount->connect.early)
    {
        struct early_request *early = dfs_container_of(at, struct early_request, link);

        if (early->header.unique == interrupt.unique) {
            early->signalled_at = dfs_real_mono();
            memcpy(early->interrupt, request, sizeof early->interrupt);
        }
    }
}

void mount_early_take(struct mount *mount, const void *request, size_t bytes)
{
    struct fuse_in_header header;

    memcpy(&header, request, sizeof header);
    if (header.opcode == FUSE_INIT) {
        mount_request_replay(mount, request, bytes);
    } else if (header.opcode == FUSE_INTERRUPT) {
        note_interrupt(mount, request);
    } else if (!answer_probe(mount, &header)) {
        struct early_request *early = dfs_alloc(sizeof *early + bytes);

        *early = (struct early_request){.header = header, .arrived_at = dfs_real_mono(), .count = bytes};
        memcpy(early->bytes, request, bytes);
        dfs_list_push(&mount->connect.early, &early->link);
    }
}

/* The kernel ignores attributes that it requested before it received others, so it would check the caller's permissions
 * against a placeholder. After ESTALE, it resolves the path again. */
static bool is_overtaken(const struct mount *mount, const struct early_request *early)
{
    return early->header.opcode == FUSE_GETATTR && mount->connect.has_sent_placeholder;
}

/* For a request that cannot be passed on. 0: it keeps waiting. */
static int error_of(const struct mount *mount, const struct early_request *early)
{
    if (mount->phase == MOUNT_SERVING)
        return ESTALE;
    if (mount->phase != MOUNT_CONNECTING)
        return ENOTCONN;
    if (mount_connect_is_refused(mount))
        return dfs_errno(mount->connect.status) == EACCES ? EACCES : EIO;
    if (early->signalled_at != 0 && mount_is_being_killed(mount, (pid_t)early->header.pid, early->signalled_at))
        return EINTR;
    const bool is_soft = mount->options->outage == DFS_FILES_OUTAGE_SOFT;

    return is_soft && dfs_real_mono() - early->arrived_at >= mount->connect.soft_timeout_ns ? EIO : 0;
}

/* Returns false if it keeps waiting. */
static bool settle(struct mount *mount, const struct early_request *early)
{
    if (mount->phase == MOUNT_SERVING && !is_overtaken(mount, early)) {
        if (early->signalled_at != 0) /* libfuse keeps it for the next request; the kernel does not repeat it */
            mount_request_replay(mount, early->interrupt, sizeof early->interrupt);
        mount_request_replay(mount, early->bytes, early->count);
        return true;
    }
    const int error = error_of(mount, early);

    if (error != 0)
        reply(mount, early->header.unique, error, NULL, 0);
    return error != 0;
}

void mount_early_tend(struct mount *mount)
{
    dfs_list_each(at, &mount->connect.early)
    {
        struct early_request *early = dfs_container_of(at, struct early_request, link);

        if (settle(mount, early)) {
            dfs_list_remove(at);
            dfs_free(early);
        }
    }
}
