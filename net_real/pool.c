#include "net_real/pool.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <errno.h>
#include <semaphore.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* A done() may complete the next job. After so many in a row, the rest of the loop gets its turn. */
#define ROUNDS_MAX 2

void dfs_pool_strand_init(struct dfs_pool_strand *strand)
{
    *strand = (struct dfs_pool_strand){0};
    dfs_list_init(&strand->waiting);
}

/* Order ------------------------------------------------------------------------------------------------------------ */

static bool place_is_first(const struct dfs_pool_place *place)
{
    return place->strand->waiting.next == &place->link;
}

static bool place_may_run(const struct dfs_pool_place *place)
{
    const struct dfs_pool_strand *strand = place->strand;

    if (strand == NULL)
        return true;
    if (strand->exclusive_running || !place_is_first(place))
        return false;
    return place->job->shared || strand->shared_running == 0;
}

static void place_occupy(struct dfs_pool_place *place)
{
    if (place->strand == NULL)
        return;
    dfs_list_remove(&place->link);
    if (place->job->shared)
        place->strand->shared_running++;
    else
        place->strand->exclusive_running = true;
}

static void place_vacate(struct dfs_pool_place *place)
{
    if (place->strand == NULL)
        return;
    if (place->job->shared)
        place->strand->shared_running--;
    else
        place->strand->exclusive_running = false;
}

static bool is_long(const struct dfs_pool_job *job)
{
    return job->slow || !job->brief;
}

/* The caller holds the mutex, as for all static functions below. */
static bool job_start(struct dfs_pool *pool, struct dfs_pool_job *job)
{
    if (!place_may_run(&job->places[0]) || !place_may_run(&job->places[1]))
        return false;
    place_occupy(&job->places[0]);
    place_occupy(&job->places[1]);
    dfs_list_push(job->slow ? &pool->runnable_slow : &pool->runnable, &job->link);
    pool->runnable_long += is_long(job);
    pool->started++;
    pool->started_long |= !job->brief;
    return true;
}

static void strand_advance(struct dfs_pool *pool, struct dfs_pool_strand *strand)
{
    struct dfs_list *first;

    if (strand == NULL)
        return;
    while ((first = dfs_list_first(&strand->waiting)) != NULL)
        if (!job_start(pool, dfs_container_of(first, struct dfs_pool_place, link)->job))
            return;
}

/* Threads ---------------------------------------------------------------------------------------------------------- */

struct sleeper {
    struct dfs_list link;
    sem_t wake;
};

static struct sleeper *take_sleeper(struct dfs_pool *pool)
{
    struct dfs_list *link = dfs_list_pop(&pool->sleepers);

    return link == NULL ? NULL : dfs_container_of(link, struct sleeper, link);
}

/* Unlocks first, because the thread that wakes up needs the mutex. */
static void unlock_and_wake(struct dfs_pool *pool, bool wakes)
{
    struct sleeper *sleeper = wakes ? take_sleeper(pool) : NULL;

    pthread_mutex_unlock(&pool->mutex);
    if (sleeper != NULL)
        (void)sem_post(&sleeper->wake);
}

static void sleep_unlocked(struct dfs_pool *pool, struct sleeper *self)
{
    dfs_list_push_front(&pool->sleepers, &self->link);
    pthread_mutex_unlock(&pool->mutex);
    while (sem_wait(&self->wake) != 0)
        continue;
    pthread_mutex_lock(&pool->mutex);
}

/* One thread stays free for quick jobs, unless there is only one. */
static bool slow_may_run(const struct dfs_pool *pool)
{
    return pool->thread_count == 1 || pool->slow_running + 1 < pool->thread_count;
}

static bool has_work(const struct dfs_pool *pool)
{
    return !dfs_list_empty(&pool->runnable) || (!dfs_list_empty(&pool->runnable_slow) && slow_may_run(pool));
}

static struct dfs_pool_job *take_job(struct dfs_pool *pool)
{
    const bool slow = slow_may_run(pool);
    struct dfs_list *link = NULL;

    if (slow && pool->slow_next)
        link = dfs_list_pop(&pool->runnable_slow);
    pool->slow_next = !pool->slow_next; /* alternate, so that quick jobs cannot keep slow ones waiting for ever */
    if (link == NULL)
        link = dfs_list_pop(&pool->runnable);
    if (link == NULL && slow)
        link = dfs_list_pop(&pool->runnable_slow);
    return link == NULL ? NULL : dfs_container_of(link, struct dfs_pool_job, link);
}

/* Returns whether the loop has to be woken. */
static bool finish_job(struct dfs_pool *pool, struct dfs_pool_job *job)
{
    bool is_followed;

    pool->started = 0;
    pool->started_long = false;
    for (int i = 0; i < 2; i++)
        place_vacate(&job->places[i]);
    for (int i = 0; i < 2; i++)
        strand_advance(pool, job->places[i].strand);
    dfs_list_push(&pool->finished, &job->link);
    is_followed = job->brief && pool->started > 0 && !pool->started_long;
    if (pool->woken || is_followed)
        return false;
    pool->woken = true;
    return true;
}

static void *thread_main(void *argument)
{
    struct dfs_pool *pool = argument;
    struct sleeper self;

    (void)sem_init(&self.wake, 0, 0);
    (void)pthread_setname_np(pthread_self(), pool->name);
    pthread_mutex_lock(&pool->mutex);
    for (;;) {
        struct dfs_pool_job *job = take_job(pool);

        if (job == NULL) {
            if (pool->ending)
                break;
            sleep_unlocked(pool, &self);
            continue;
        }
        pool->running++;
        pool->slow_running += job->slow;
        pool->runnable_long -= is_long(job);
        unlock_and_wake(pool, has_work(pool) && (is_long(job) || pool->runnable_long > 0));
        job->run(job);
        pthread_mutex_lock(&pool->mutex);
        pool->running--;
        pool->slow_running -= job->slow;
        if (!finish_job(pool, job))
            continue;
        pthread_mutex_unlock(&pool->mutex); /* the loop needs it at once */
        (void)eventfd_write(pool->event, 1);
        pthread_mutex_lock(&pool->mutex);
    }
    unlock_and_wake(pool, true); /* the next one ends, too */
    (void)sem_destroy(&self.wake);
    return NULL;
}

/* Loop's thread ---------------------------------------------------------------------------------------------------- */

static bool report(struct dfs_pool *pool)
{
    struct dfs_list batch;
    struct dfs_list *link;
    bool any = false;

    dfs_list_init(&batch);
    while ((link = dfs_list_pop(&pool->completed)) != NULL)
        dfs_list_push(&batch, link);
    pthread_mutex_lock(&pool->mutex);
    pool->woken = false;
    while ((link = dfs_list_pop(&pool->finished)) != NULL)
        dfs_list_push(&batch, link);
    pthread_mutex_unlock(&pool->mutex);
    while ((link = dfs_list_pop(&batch)) != NULL) {
        struct dfs_pool_job *job = dfs_container_of(link, struct dfs_pool_job, link);

        pool->pending--;
        any = true;
        job->done(job);
    }
    return any;
}

static void on_wake(uv_poll_t *handle, int status, int events)
{
    struct dfs_pool *pool = handle->data;
    eventfd_t count;

    (void)status;
    (void)events;
    (void)eventfd_read(pool->event, &count);
    if (report(pool))
        pool->after(pool->ctx);
}

static void wake_for_brief(struct dfs_pool *pool)
{
    if (!pool->owes_wake)
        return;
    pool->owes_wake = false;
    pthread_mutex_lock(&pool->mutex);
    unlock_and_wake(pool, has_work(pool));
}

static void on_soon(uv_idle_t *handle)
{
    struct dfs_pool *pool = handle->data;

    for (int i = 0; i < ROUNDS_MAX && !dfs_list_empty(&pool->completed); i++)
        (void)report(pool);
    wake_for_brief(pool);
    if (dfs_list_empty(&pool->completed))
        (void)uv_idle_stop(handle);
    pool->after(pool->ctx);
}

void dfs_pool_complete(struct dfs_pool *pool, struct dfs_pool_job *job)
{
    pool->pending++;
    dfs_list_push(&pool->completed, &job->link);
    (void)uv_idle_start(&pool->soon, on_soon);
}

static int start_threads(struct dfs_pool *pool, unsigned threads)
{
    sigset_t all;
    sigset_t before;
    int rc = 0;

    sigfillset(&all);
    /* the threads inherit this mask: signals are for the program's own threads */
    pthread_sigmask(SIG_SETMASK, &all, &before);
    while (rc == 0 && pool->thread_count < threads) {
        rc = pthread_create(&pool->threads[pool->thread_count], NULL, thread_main, pool);
        pthread_mutex_lock(&pool->mutex);
        pool->thread_count += rc == 0;
        pthread_mutex_unlock(&pool->mutex);
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return rc;
}

int dfs_pool_init(struct dfs_pool *pool, uv_loop_t *loop, const char *name, unsigned threads, void (*after)(void *ctx),
                  void *ctx)
{
    int rc;

    DFS_ASSERT(threads > 0);
    *pool =
        (struct dfs_pool){.name = name, .after = after, .ctx = ctx, .event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    if (pool->event < 0)
        return errno;
    dfs_list_init(&pool->runnable);
    dfs_list_init(&pool->runnable_slow);
    dfs_list_init(&pool->finished);
    dfs_list_init(&pool->completed);
    pthread_mutex_init(&pool->mutex, NULL);
    dfs_list_init(&pool->sleepers);
    rc = uv_poll_init(loop, &pool->wake, pool->event);
    DFS_ASSERT(rc == 0);
    pool->wake.data = pool;
    (void)uv_idle_init(loop, &pool->soon);
    pool->soon.data = pool;
    (void)uv_poll_start(&pool->wake, UV_READABLE, on_wake);
    pool->threads = dfs_alloc_zero_array(threads, sizeof pool->threads[0]);
    rc = start_threads(pool, threads);
    if (rc != 0)
        dfs_pool_close(pool);
    return rc;
}

static void place_queue(struct dfs_pool_place *place, struct dfs_pool_job *job, struct dfs_pool_strand *strand)
{
    place->job = job;
    place->strand = strand;
    dfs_list_init(&place->link);
    if (strand != NULL)
        dfs_list_push(&strand->waiting, &place->link);
}

void dfs_pool_submit(struct dfs_pool *pool, struct dfs_pool_job *job, struct dfs_pool_strand *strand,
                     struct dfs_pool_strand *second)
{
    const bool is_urgent = is_long(job);
    bool started;

    DFS_ASSERT(second == NULL || (!job->shared && second != strand));
    pool->pending++;
    pthread_mutex_lock(&pool->mutex);
    DFS_ASSERT(!pool->ending);
    place_queue(&job->places[0], job, strand);
    place_queue(&job->places[1], job, second);
    started = job_start(pool, job); /* if it cannot start yet, it starts when the jobs before it have ended */
    unlock_and_wake(pool, started && is_urgent);
    if (started && !is_urgent) {
        pool->owes_wake = true;
        (void)uv_idle_start(&pool->soon, on_soon);
    }
}

void dfs_pool_drain(struct dfs_pool *pool)
{
    /* Waiting for the async handle would run the loop and all its other callbacks. This happens once, at the end, so
     * short sleeps are good enough. */
    while (pool->pending > 0) {
        wake_for_brief(pool);
        if (!report(pool))
            uv_sleep(1);
    }
}

void dfs_pool_wait_idle(struct dfs_pool *pool)
{
    pthread_mutex_lock(&pool->mutex);
    while (pool->running > 0 || has_work(pool)) {
        pthread_mutex_unlock(&pool->mutex);
        uv_sleep(1);
        pthread_mutex_lock(&pool->mutex);
    }
    pthread_mutex_unlock(&pool->mutex);
}

void dfs_pool_close(struct dfs_pool *pool)
{
    dfs_pool_drain(pool);
    pthread_mutex_lock(&pool->mutex);
    pool->ending = true;
    unlock_and_wake(pool, true);
    for (unsigned i = 0; i < pool->thread_count; i++)
        pthread_join(pool->threads[i], NULL);
    dfs_free(pool->threads);
    pthread_mutex_destroy(&pool->mutex);
    uv_close((uv_handle_t *)&pool->wake, NULL);
    uv_close((uv_handle_t *)&pool->soon, NULL);
    (void)close(pool->event);
}
