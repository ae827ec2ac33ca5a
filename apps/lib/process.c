#include "apps/lib/process.h"

#include "apps/lib/open.h"

#include <fcntl.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

/* The exit waits this long for threads to leave the library: one may be blocked in a function of the program. */
#define LEAVE_S 2

/* Threads stay stopped this long. If OpenSSL still works then, a later exit handler is probably waiting for them. */
#define STOPPED_S 2

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t left = PTHREAD_COND_INITIALIZER;
static struct dfs_list connections = {&connections, &connections};
static unsigned entered; /* threads */
static bool is_exiting;
static _Atomic pid_t owner; /* of the connections; a child of fork has neither their threads nor their directories */
static thread_local unsigned depth;

void lib_process_reserve_descriptors(void)
{
    int fd;

    do {
        fd = open("/dev/null", O_PATH | O_CLOEXEC);
    } while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd >= 0)
        (void)close(fd);
}

void lib_process_add(struct dfs *dfs)
{
    (void)pthread_mutex_lock(&mutex);
    dfs_list_push(&connections, &dfs->link);
    (void)pthread_mutex_unlock(&mutex);
}

void lib_process_remove(struct dfs *dfs)
{
    (void)pthread_mutex_lock(&mutex);
    dfs_list_remove(&dfs->link);
    (void)pthread_mutex_unlock(&mutex);
}

void lib_process_enter(void)
{
    if (depth++ > 0)
        return;
    if (owner == 0)
        owner = getpid();
    (void)pthread_mutex_lock(&mutex);
    while (is_exiting) {
        (void)pthread_mutex_unlock(&mutex);
        (void)sleep(STOPPED_S);
        (void)pthread_mutex_lock(&mutex);
        if (OPENSSL_init_crypto(0, NULL) == 1) /* it fails after OpenSSL's cleanup */
            is_exiting = false;
    }
    entered++;
    (void)pthread_mutex_unlock(&mutex);
}

void lib_process_leave(void)
{
    if (--depth > 0)
        return;
    (void)pthread_mutex_lock(&mutex);
    entered--;
    if (is_exiting)
        (void)pthread_cond_signal(&left);
    (void)pthread_mutex_unlock(&mutex);
}

void lib_process_turn(struct dfs *dfs, int wait_ms)
{
    lib_process_enter();
    (void)dfs_real_poll(dfs->real, wait_ms);
    lib_calls_tend(dfs);
    lib_process_leave();
}

static void wake(void *ctx)
{
    (void)ctx;
}

static void stop_threads(void)
{
    const unsigned own = depth > 0; /* a function of the program that the library called may exit */
    struct timespec until;

    if (owner != getpid())
        return;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += LEAVE_S;
    (void)pthread_mutex_lock(&mutex);
    is_exiting = true;
    dfs_list_each(at, &connections) dfs_real_call(dfs_container_of(at, struct dfs, link)->real, wake, NULL);
    while (entered > own && pthread_cond_clockwait(&left, &mutex, CLOCK_MONOTONIC, &until) == 0) {
        /* another thread has left */
    }
    dfs_list_each(at, &connections)
    {
        const struct dfs *dfs = dfs_container_of(at, struct dfs, link);

        dfs_real_wait_for_io_threads(dfs->real); /* they use OpenSSL too */
        lib_stage_clear(dfs->stage);
    }
    (void)pthread_mutex_unlock(&mutex);
}

/* Before the constructors of a statically linked program, so that its destructors can still use the library. */
__attribute__((constructor(101))) static void on_load(void)
{
    (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
    (void)atexit(stop_threads);
}
