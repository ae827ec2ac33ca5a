#include "apps/mount/invalidator.h"

#include "apps/mount/mount.h"
#include "core/base/mem.h"

#include <errno.h>
#include <linux/fuse.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#define DRAIN_POLL_MS 10
#define EVICTIONS_MAX 8192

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
        struct mount_invalidation *job = dfs_container_of(link, struct mount_invalidation, link);

        (void)pthread_mutex_unlock(&pool->mutex);
        if (!job->evicts || !mount_submounts_have(&pool->submounts, mount->device, job->name))
            mount_invalidation_run(job);
        (void)pthread_mutex_lock(&pool->mutex);
        pool->unfinished--;
        if (pool->is_closing)
            dfs_free(job);
        else
            mount_invalidation_finish(job);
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

    if (pool->threads_count == 0)
        return;
    (void)pthread_mutex_lock(&pool->mutex);
    if (pool->unfinished < EVICTIONS_MAX) {
        dfs_list_push(&pool->queue, &mount_eviction_new(mount, parent, name)->link);
        pool->unfinished++;
    }
    (void)pthread_mutex_unlock(&pool->mutex);
    (void)pthread_cond_signal(&pool->has_work);
}

void mount_invalidate(struct mount *mount, const struct dfs_files_result *notice)
{
    struct mount_invalidator *pool = &mount->invalidator;
    struct mount_invalidation *job = mount_invalidation_new(mount, notice);

    if (pool->threads_count == 0) { /* not mounted yet */
        mount_host_post(mount, 0, DFS_FILES_INVALIDATED, job);
        return;
    }
    (void)pthread_mutex_lock(&pool->mutex);
    dfs_list_push(&pool->queue, &job->link);
    if (++pool->unfinished > pool->threads_count && pool->threads_count < MOUNT_INVALIDATOR_THREADS)
        (void)add_thread(pool); /* otherwise the job waits for one of the others */
    (void)pthread_mutex_unlock(&pool->mutex);
    (void)pthread_cond_signal(&pool->has_work);
}

bool mount_invalidator_is_busy(struct mount_invalidator *pool)
{
    (void)pthread_mutex_lock(&pool->mutex);
    const bool is_busy = pool->unfinished > 0;

    (void)pthread_mutex_unlock(&pool->mutex);
    return is_busy;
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
    dfs_list_each(at, &mount->invalidated) dfs_free(dfs_container_of(at, struct mount_invalidation, link));
}
