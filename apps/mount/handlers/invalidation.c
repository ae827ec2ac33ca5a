#include "apps/mount/mount.h"

#include "core/base/mem.h"

#include <linux/fuse.h>
#include <string.h>
#include <sys/uio.h>

struct mount_invalidation *mount_invalidation_new(struct mount *mount, const struct dfs_files_result *notice)
{
    struct mount_invalidation *job = dfs_alloc_zero(sizeof *job + notice->stale_count * sizeof *job->stale);

    job->argument.node = notice->attributes.node;
    job->grown_to = notice->attributes.size_bytes;
    job->stale_from = (off_t)notice->stale_from;
    for (; job->stale_count < notice->stale_count; job->stale_count++)
        job->stale[job->stale_count] = notice->stale[job->stale_count];
    job->mount = mount;
    job->awaits_writes = notice->awaits_writes;
    return job;
}

struct mount_invalidation *mount_eviction_new(struct mount *mount, uint64_t parent, const char *name)
{
    const size_t bytes = strlen(name) + 1;
    struct mount_invalidation *job = dfs_alloc_zero(sizeof *job + bytes);

    job->argument.node = parent;
    job->mount = mount;
    job->evicts = true;
    job->name = memcpy(job->stale, name, bytes);
    return job;
}

/* A write beyond the size that the kernel knows zeroes the cached bytes in between, without asking for the size first.
 * FUSE has no notification for a size, but a nonempty store raises it before copying the data. This store's byte is
 * unreadable on purpose: it fails with EFAULT after that, and so cannot overwrite what a program has just written. */
static void raise_size(struct fuse_session *session, uint64_t node, uint64_t size_bytes)
{
    struct fuse_notify_store_out store = {.nodeid = node, .offset = size_bytes - 1, .size = 1};
    struct fuse_out_header header = {.len = sizeof header + sizeof store + 1, .error = FUSE_NOTIFY_STORE};
    const struct iovec parts[] = {{&header, sizeof header}, {&store, sizeof store}, {NULL, 1}};

    (void)!writev(fuse_session_fd(session), parts, sizeof parts / sizeof parts[0]);
}

void mount_invalidation_run(const struct mount_invalidation *job)
{
    struct fuse_session *session = job->mount->session;
    const uint64_t node = job->argument.node;

    if (job->evicts) {
        (void)fuse_lowlevel_notify_inval_entry(session, node, job->name, strlen(job->name));
        return;
    }
    for (const struct dfs_w_span *span = job->stale; span < job->stale + job->stale_count; span++)
        (void)fuse_lowlevel_notify_inval_inode(session, node, (off_t)span->from, (off_t)(span->to - span->from));
    if (job->grown_to != 0) {
        /* The old last page must go first, or readers would see its padding. */
        (void)fuse_lowlevel_notify_inval_inode(session, node, job->stale_from, 0);
        raise_size(session, node, job->grown_to);
    }
    /* It fails only if the kernel does not have the inode, and then nothing is cached. */
    (void)fuse_lowlevel_notify_inval_inode(session, node, job->stale_from, 0);
}

/* On the loop. Up to Linux 6.12 at least, an invalidation does not wait for WRITEs that were queued earlier. */
static void await_writes(void *ctx)
{
    struct mount_invalidation *job = ctx;

    if (job->mount->phase == MOUNT_OVER)
        dfs_free(job);
    else
        dfs_list_push(&job->mount->invalidated, &job->link);
}

void mount_invalidation_finish(struct mount_invalidation *job)
{
    if (job->evicts)
        dfs_free(job);
    else if (job->awaits_writes)
        mount_host_call(job->mount, await_writes, job);
    else
        mount_host_post(job->mount, 0, DFS_FILES_INVALIDATED, job);
}

bool mount_invalidations_tend(struct mount *mount)
{
    if (dfs_list_empty(&mount->invalidated))
        return false;
    if (!mount_host_is_idle(mount))
        return true;
    dfs_list_each(at, &mount->invalidated)
    {
        struct mount_invalidation *job = dfs_container_of(at, struct mount_invalidation, link);

        if (!mount_calls_delay_writeback(mount, job->argument.node)) {
            dfs_list_remove(at);
            mount_host_post(mount, 0, DFS_FILES_INVALIDATED, job);
        }
    }
    return !dfs_list_empty(&mount->invalidated);
}
