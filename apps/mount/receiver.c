/*
 * How requests come from the kernel, and the buffers in which they do.
 *
 * The loop reads small ones itself, because handing one over costs more than reading it. When one with much data comes, a thread takes over, so that the
 * loop need not copy the data that follow. It gives the reading back when only small ones come.
 */
#include "apps/mount/mount.h"

#include "apps/common/log.h"
#include "apps/mount/early.h"
#include "apps/mount/shutdown.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

/* Where a request begins in its buffer: then the data of a write, which follow 80 bytes of heads, begin on a page. */
#define HEADS_BYTES 80u
#define REQUEST_OFFSET (DFS_BULK_SLACK_BYTES - HEADS_BYTES)

/* A request with so many bytes has data that should be copied by the thread. */
#define LARGE_BYTES 65536u

/* After so many small ones in a row the loop reads again. */
#define SMALL_IN_A_ROW 32u

/* So it does after this time without a request, which bounds how long the thread delays a pause. */
#define IDLE_MS 20

/* Then the loop looks at its connections. */
#define READS_PER_TURN 16u

static void watch(struct mount *mount);

/* Free slots --------------------------------------------------------------------------------------------------------- */

/* Gives the slot to the receiver. One without a buffer waits until the machine gives some back. */
static void put_slot(struct mount_receiver *receiver, struct mount_slot *slot)
{
    if (slot->buf == NULL)
        slot->buf = dfs_buf_new(&receiver->pool, MOUNT_TRANSFER_BYTES);
    if (slot->buf == NULL) {
        dfs_buf_pool_wait(&receiver->pool, &receiver->waiter);
        return;
    }
    receiver->free[receiver->put++ % MOUNT_SLOTS] = slot;
    (void)sem_post(&receiver->free_count);
    if (receiver->is_waiting)
        watch(slot->mount);
}

static void fill_slots(void *ctx)
{
    struct mount_receiver *receiver = ctx;

    for (size_t i = 0; i < MOUNT_SLOTS && receiver->slots[i].mount->phase != MOUNT_OVER; i++)
        if (receiver->slots[i].buf == NULL)
            put_slot(receiver, &receiver->slots[i]);
}

/* Some buffer came back during a step. None may be taken before that has ended. */
static void on_buffer(struct dfs_buf_waiter *waiter)
{
    struct mount_receiver *receiver = dfs_container_of(waiter, struct mount_receiver, waiter);

    dfs_real_call(receiver->slots[0].mount->real, fill_slots, receiver);
}

/* Requests ----------------------------------------------------------------------------------------------------------- */

/* On the loop. */
static void handle(void *ctx)
{
    struct mount_slot *slot = ctx;
    struct mount *mount = slot->mount;

    if (mount->phase == MOUNT_OVER)
        return;
    if (mount->phase == MOUNT_CONNECTING)
        mount_early_take(mount, slot->buf->bytes + REQUEST_OFFSET, slot->count);
    else
        mount_request_handle(mount, slot->buf, REQUEST_OFFSET, slot->count);
    if (slot->buf->references > 1) { /* the machine keeps it: it has data to be written */
        dfs_buf_unref(slot->buf);
        slot->buf = NULL;
    }
    put_slot(&mount->receiver, slot);
}

static void on_unmounted(void *ctx)
{
    struct mount *mount = ctx;

    fuse_session_exit(mount->session); /* otherwise libfuse logs each notification that the kernel now rejects */
    mount_end(mount);
}

/* Returns the size of the request; -1: there is none now, or errno says why there will be none. */
static ssize_t read_request(const struct mount *mount, struct mount_slot *slot)
{
    const int kernel = fuse_session_fd(mount->session);
    ssize_t count;

    do /* ENOENT: the program that asked has gone meanwhile */
        count = read(kernel, slot->buf->bytes + REQUEST_OFFSET, slot->buf->capacity - REQUEST_OFFSET);
    while (count < 0 && (errno == EINTR || errno == ENOENT));
    slot->count = count > 0 ? (size_t)count : 0;
    return count;
}

static void say_end(ssize_t count)
{
    if (count < 0 && errno != ENODEV)
        dfs_log(DFS_LOG_ERROR, "kernel", "cannot read FUSE requests from the kernel: %s", strerror(errno));
}

/* The loop reads ----------------------------------------------------------------------------------------------------- */

static void unwatch(struct mount_receiver *receiver)
{
    dfs_real_unwatch(receiver->watch);
    receiver->watch = NULL;
}

static void on_requests(void *ctx)
{
    struct mount *mount = ctx;
    struct mount_receiver *receiver = &mount->receiver;

    for (unsigned i = 0; i < READS_PER_TURN && mount->phase != MOUNT_OVER; i++) {
        struct mount_slot *slot;
        ssize_t count;

        if (sem_trywait(&receiver->free_count) != 0) { /* the machine has all buffers */
            unwatch(receiver);
            receiver->is_waiting = true;
            return;
        }
        slot = receiver->free[receiver->taken % MOUNT_SLOTS];
        count = read_request(mount, slot);
        if (count <= 0)
            (void)sem_post(&receiver->free_count); /* the slot stays where it is */
        if (count < 0 && errno == EAGAIN)
            return;
        if (count <= 0) {
            say_end(count);
            unwatch(receiver);
            mount_end(mount);
            return;
        }
        receiver->taken++;
        handle(slot);
        if (count >= LARGE_BYTES) {
            unwatch(receiver);
            (void)sem_post(&receiver->turn);
            return;
        }
    }
}

static void watch(struct mount *mount)
{
    struct mount_receiver *receiver = &mount->receiver;

    receiver->is_waiting = atomic_load(&receiver->is_paused);
    if (receiver->is_waiting)
        return;
    receiver->watch = dfs_real_watch(mount->real, fuse_session_fd(mount->session), on_requests, mount);
    if (receiver->watch == NULL)
        (void)sem_post(&receiver->turn);
}

/* The thread reads --------------------------------------------------------------------------------------------------- */

/* On the loop, behind the requests that the thread has read. */
static void take_back(void *ctx)
{
    struct mount *mount = ctx;

    if (mount->receiver.is_running)
        watch(mount);
}

/* Only while it waits may the thread end. */
static void wait_for(sem_t *semaphore)
{
    (void)pthread_setcancelstate(PTHREAD_CANCEL_ENABLE, NULL);
    while (sem_wait(semaphore) != 0)
        continue;
    (void)pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, NULL);
}

/* On the loop. */
static void handle_passed(void *ctx)
{
    struct mount_slot *slot = ctx;

    handle(slot);
    atomic_fetch_sub(&slot->mount->receiver.unhandled, 1);
}

/* The count rises before the read, so that no request is ever missing from both the kernel's queue and the count. */
static ssize_t read_counted(struct mount *mount, struct mount_slot *slot)
{
    atomic_fetch_add(&mount->receiver.unhandled, 1);
    const ssize_t count = read_request(mount, slot);

    if (count <= 0)
        atomic_fetch_sub(&mount->receiver.unhandled, 1);
    return count;
}

static ssize_t await_request(struct mount *mount, struct mount_slot *slot)
{
    struct pollfd kernel = {.fd = fuse_session_fd(mount->session), .events = POLLIN};
    ssize_t count;

    while ((count = read_counted(mount, slot)) < 0 && errno == EAGAIN) {
        (void)pthread_setcancelstate(PTHREAD_CANCEL_ENABLE, NULL);
        const int ready = poll(&kernel, 1, IDLE_MS);

        (void)pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, NULL);
        if (ready == 0) {
            errno = EAGAIN;
            break;
        }
    }
    return count;
}

static void *receive(void *ctx)
{
    struct mount *mount = ctx;
    struct mount_receiver *receiver = &mount->receiver;

    (void)pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, NULL);
    (void)pthread_setname_np(pthread_self(), "requests");
    for (;;) {
        unsigned small = 0;

        wait_for(&receiver->turn);
        while (small < SMALL_IN_A_ROW && !atomic_load(&receiver->is_paused)) {
            struct mount_slot *slot;
            ssize_t count;

            wait_for(&receiver->free_count);
            slot = receiver->free[receiver->taken % MOUNT_SLOTS];
            count = await_request(mount, slot);
            if (count < 0 && errno == EAGAIN) {
                (void)sem_post(&receiver->free_count);
                break;
            }
            if (count <= 0) {
                say_end(count);
                dfs_real_call(mount->real, on_unmounted, mount);
                return NULL;
            }
            receiver->taken++;
            small = count < LARGE_BYTES ? small + 1 : 0;
            dfs_real_call(mount->real, handle_passed, slot);
        }
        dfs_real_call(mount->real, take_back, mount);
    }
}

void mount_receiver_init(struct mount *mount, size_t memory_bytes)
{
    struct mount_receiver *receiver = &mount->receiver;

    dfs_buf_pool_init(&receiver->pool,
                      memory_bytes + MOUNT_SLOTS * (size_t)(MOUNT_TRANSFER_BYTES + DFS_BULK_SLACK_BYTES));
    dfs_buf_waiter_init(&receiver->waiter, on_buffer);
    (void)sem_init(&receiver->free_count, 0, 0);
    (void)sem_init(&receiver->turn, 0, 0);
    for (size_t i = 0; i < MOUNT_SLOTS; i++)
        receiver->slots[i].mount = mount;
    fill_slots(receiver);
}

int mount_receiver_start(struct mount *mount)
{
    sigset_t all;
    sigset_t before;

    (void)sigfillset(&all); /* signals are for the loop */
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const int error = pthread_create(&mount->receiver.thread, NULL, receive, mount);

    mount->receiver.is_running = error == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (mount->receiver.is_running) {
        (void)fcntl(fuse_session_fd(mount->session), F_SETFL, O_NONBLOCK);
        watch(mount);
    }
    return error;
}

void mount_receiver_pause(struct mount *mount, bool is_paused)
{
    struct mount_receiver *receiver = &mount->receiver;

    if (atomic_exchange(&receiver->is_paused, is_paused) == is_paused)
        return;
    if (is_paused && receiver->watch != NULL) {
        unwatch(receiver);
        receiver->is_waiting = true;
    } else if (!is_paused && receiver->is_waiting) {
        watch(mount);
    }
}

bool mount_receiver_is_idle(struct mount *mount)
{
    struct pollfd kernel = {.fd = fuse_session_fd(mount->session), .events = POLLIN};

    if (poll(&kernel, 1, 0) < 0 || kernel.revents == POLLIN) /* POLLERR: the connection has ended */
        return false;
    return atomic_load(&mount->receiver.unhandled) == 0;
}

void mount_receiver_stop(struct mount *mount)
{
    if (!mount->receiver.is_running)
        return;
    mount->receiver.is_running = false;
    mount->receiver.is_waiting = false;
    unwatch(&mount->receiver);
    (void)pthread_cancel(mount->receiver.thread);
    (void)pthread_join(mount->receiver.thread, NULL);
}

void mount_receiver_close(struct mount *mount)
{
    struct mount_receiver *receiver = &mount->receiver;

    dfs_buf_pool_unwait(&receiver->waiter);
    for (size_t i = 0; i < MOUNT_SLOTS; i++)
        dfs_buf_unref(receiver->slots[i].buf);
    dfs_buf_pool_close(&receiver->pool);
    (void)sem_destroy(&receiver->free_count);
    (void)sem_destroy(&receiver->turn);
}
