#include "apps/mount/invalidator.h"

#include "apps/mount/mount.h"
#include "core/base/mem.h"

#include <errno.h>
#include <linux/fuse.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#define DRAIN_POLL_MS 10
#define EVICTIONS_MAX 8192

struct job {
    struct dfs_files_node argument; /* first: the loop frees the job by this address */
    struct dfs_list link;
    uint64_t grown_to; /* 0: the file has not grown */
    off_t stale_from;
    struct mount *mount;
    bool awaits_writes;
    bool evicts; /* `name` in that directory */
    size_t stale_count;
    char *name; /* in the place of `stale` */
    struct dfs_w_span stale[];
};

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

static void invalidate(struct mount_invalidator *pool, const struct job *job)
{
    struct fuse_session *session = pool->mount->session;
    const uint64_t node = job->argument.node;

    if (job->evicts) {
        if (!mount_submounts_have(&pool->submounts, pool->mount->device, job->name))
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
    struct job *job = ctx;

    if (job->mount->is_over)
        dfs_free(job);
    else
        dfs_list_push(&job->mount->invalidated, &job->link);
}

bool mount_invalidations_tend(struct mount *mount)
{
    if (dfs_list_empty(&mount->invalidated))
        return false;
    if (!mount_receiver_is_idle(mount))
        return true;
    dfs_list_each(at, &mount->invalidated)
    {
        struct job *job = dfs_container_of(at, struct job, link);

        if (!mount_calls_delay_writeback(mount, job->argument.node)) {
            dfs_list_remove(at);
            dfs_real_post(mount->real, 0, DFS_FILES_INVALIDATED, job, dfs_free);
        }
    }
    return !dfs_list_empty(&mount->invalidated);
}

static void *work(void *ctx)
{
    struct mount_invalidator *pool = ctx;
    const struct mount *mount = pool->mount;

    (void)pthread_mutex_lock(&pool->mutex);
    while (!pool->is_closing || !dfs_list_empty(&pool->queue)) {
        struct dfs_list *link = dfs_list_pop(&pool->queue);

        if (link == NULL) {
            (void)pthread_cond_wait(&pool->has_work, &pool->mutex);
            continue;
        }
        struct job *job = dfs_container_of(link, struct job, link);

        (void)pthread_mutex_unlock(&pool->mutex);
        invalidate(pool, job);
        (void)pthread_mutex_lock(&pool->mutex);
        pool->unfinished--;
        if (pool->is_closing || job->evicts)
            dfs_free(job);
        else if (job->awaits_writes)
            dfs_real_call(mount->real, await_writes, job);
        else
            dfs_real_post(mount->real, 0, DFS_FILES_INVALIDATED, job, dfs_free);
    }
    (void)pthread_mutex_unlock(&pool->mutex);
    return NULL;
}

static int add_thread(struct mount_invalidator *pool)
{
    sigset_t all;
    sigset_t before;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const int error = pthread_create(&pool->threads[pool->threads_count], NULL, work, pool);

    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    pool->threads_count += error == 0;
    return error;
}

static int pool_open(struct mount *mount, struct mount_invalidator *pool)
{
    pool->mount = mount;
    (void)pthread_mutex_init(&pool->mutex, NULL);
    (void)pthread_cond_init(&pool->has_work, NULL);
    dfs_list_init(&pool->queue);
    return add_thread(pool);
}

int mount_invalidator_open(struct mount *mount)
{
    const int error = pool_open(mount, &mount->invalidator);

    return error != 0 ? error : pool_open(mount, &mount->evictor);
}

void mount_evict(struct mount *mount, uint64_t parent, const char *name)
{
    struct mount_invalidator *pool = &mount->evictor;
    const size_t bytes = strlen(name) + 1;

    if (pool->threads_count == 0)
        return;
    (void)pthread_mutex_lock(&pool->mutex);
    if (pool->unfinished < EVICTIONS_MAX) {
        struct job *job = dfs_alloc_zero(sizeof *job + bytes);

        job->argument.node = parent;
        job->evicts = true;
        job->name = memcpy(job->stale, name, bytes);
        dfs_list_push(&pool->queue, &job->link);
        pool->unfinished++;
    }
    (void)pthread_mutex_unlock(&pool->mutex);
    (void)pthread_cond_signal(&pool->has_work);
}

void mount_invalidate(struct mount *mount, const struct dfs_files_result *notice)
{
    struct mount_invalidator *pool = &mount->invalidator;
    struct job *job = dfs_alloc_zero(sizeof *job + notice->stale_count * sizeof *job->stale);

    job->argument.node = notice->attributes.node;
    job->grown_to = notice->attributes.size_bytes;
    job->stale_from = (off_t)notice->stale_from;
    for (; job->stale_count < notice->stale_count; job->stale_count++)
        job->stale[job->stale_count] = notice->stale[job->stale_count];
    job->mount = mount;
    job->awaits_writes = notice->awaits_writes;
    if (pool->threads_count == 0) { /* not mounted yet */
        dfs_real_post(mount->real, 0, DFS_FILES_INVALIDATED, job, dfs_free);
        return;
    }
    (void)pthread_mutex_lock(&pool->mutex);
    dfs_list_push(&pool->queue, &job->link);
    if (++pool->unfinished > pool->threads_count && pool->threads_count < MOUNT_INVALIDATOR_THREADS)
        (void)add_thread(pool); /* otherwise the job waits for one of the others */
    (void)pthread_mutex_unlock(&pool->mutex);
    (void)pthread_cond_signal(&pool->has_work);
}

/* Returns whether a thread is still busy. */
static bool tell_to_close(struct mount_invalidator *pool)
{
    (void)pthread_mutex_lock(&pool->mutex);
    const bool is_busy = pool->unfinished > 0;

    pool->is_closing = true;
    (void)pthread_mutex_unlock(&pool->mutex);
    (void)pthread_cond_broadcast(&pool->has_work);
    return is_busy;
}

/* Closing the descriptor would not wake a thread that waits in the kernel, because its call keeps the file open. */
static void refuse_request(int kernel)
{
    const size_t room = MOUNT_TRANSFER_BYTES + DFS_BULK_SLACK_BYTES;
    struct fuse_in_header *request = dfs_alloc(room);
    struct pollfd readable = {.fd = kernel, .events = POLLIN};

    if (poll(&readable, 1, DRAIN_POLL_MS) > 0 && read(kernel, request, room) >= (ssize_t)sizeof *request) {
        const struct fuse_out_header reply = {.len = sizeof reply, .error = -ENOTCONN, .unique = request->unique};

        (void)!write(kernel, &reply, sizeof reply);
    }
    dfs_free(request);
}

static void pool_close(const struct mount *mount, struct mount_invalidator *pool)
{
    if (pool->threads_count == 0)
        return;
    while (tell_to_close(pool))
        refuse_request(fuse_session_fd(mount->session));
    while (pool->threads_count > 0)
        (void)pthread_join(pool->threads[--pool->threads_count], NULL);
    mount_submounts_close(&pool->submounts);
    (void)pthread_cond_destroy(&pool->has_work);
    (void)pthread_mutex_destroy(&pool->mutex);
}

void mount_invalidator_close(struct mount *mount)
{
    pool_close(mount, &mount->invalidator);
    pool_close(mount, &mount->evictor);
    dfs_list_each(at, &mount->invalidated) dfs_free(dfs_container_of(at, struct job, link));
}
