#include "apps/common/log_writer.h"

#include "core/base/assert.h"
#include "core/base/list.h"
#include "core/base/mem.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* In a long burst, lines are collected for so long, or up to so many, so that not each one wakes the thread. */
#define GATHER_MS 20
#define GATHER_LINES (DFS_LOG_LINES_MAX / 8)
#define BURST_LINES 100

struct line {
    struct dfs_list link;
    size_t count;
    char bytes[];
};

static struct {
    bool started;
    dfs_log_notice notice;
    struct dfs_list lines;
    size_t waiting;       /* lines in the list */
    bool writing;         /* the thread has taken a line and not written it yet */
    uint64_t burst;       /* lines since the last pause of GATHER_MS */
    bool gathers;         /* the thread will wake by itself */
    uint64_t dropped;     /* since the last notice */
    size_t before_notice; /* lines that were put before the first of these was dropped, and still wait */
    uint64_t dropped_total;
} writer = {.lines = {&writer.lines, &writer.lines}};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t work; /* both are made at the start, with the monotonic clock */
static pthread_cond_t idle;

/* false: the system refuses the line, as on a full disk. */
static bool write_line(const char *bytes, size_t count)
{
    struct pollfd output = {.fd = STDERR_FILENO, .events = POLLOUT};

    while (count > 0) {
        const ssize_t put = write(STDERR_FILENO, bytes, count);

        if (put > 0) {
            bytes += put;
            count -= (size_t)put;
        } else if (put < 0 && errno == EAGAIN) { /* somebody has made the descriptor non-blocking */
            (void)poll(&output, 1, -1);
        } else if (put == 0 || errno != EINTR) {
            return false;
        }
    }
    return true;
}

static void count_dropped(size_t lines_before)
{
    if (writer.dropped == 0)
        writer.before_notice = lines_before;
    writer.dropped++;
    writer.dropped_total++;
}

/* The caller holds the mutex, here and below. It is released while the line is written. */
static bool write_unlocked(const char *bytes, size_t count)
{
    bool good;

    writer.writing = true;
    pthread_mutex_unlock(&mutex);
    good = write_line(bytes, count);
    pthread_mutex_lock(&mutex);
    writer.writing = false;
    return good;
}

static void write_notice(void)
{
    const uint64_t dropped = writer.dropped;
    char line[DFS_LOG_LINE_BYTES];

    if (write_unlocked(line, writer.notice(dropped, line)))
        writer.dropped -= dropped;
    writer.before_notice = writer.waiting; /* lines dropped meanwhile, or a notice that failed: later */
}

static void write_next(void)
{
    struct line *line = dfs_container_of(dfs_list_pop(&writer.lines), struct line, link);

    writer.waiting--;
    writer.burst++;
    if (writer.before_notice > 0)
        writer.before_notice--;
    if (!write_unlocked(line->bytes, line->count))
        count_dropped(0);
    dfs_free(line);
}

static struct timespec time_after(unsigned ms)
{
    struct timespec until = {0};

    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += ms / 1000;
    until.tv_nsec += (long)(ms % 1000) * 1000000;
    if (until.tv_nsec >= 1000000000) {
        until.tv_nsec -= 1000000000;
        until.tv_sec++;
    }
    return until;
}

static void wait_for_lines(void)
{
    const struct timespec until = time_after(GATHER_MS);

    pthread_cond_broadcast(&idle);
    writer.gathers = writer.burst >= BURST_LINES;
    (void)pthread_cond_timedwait(&work, &mutex, &until);
    writer.gathers = false;
    if (writer.waiting == 0) {
        writer.burst = 0;
        pthread_cond_wait(&work, &mutex);
    }
}

static void *run(void *unused)
{
    (void)unused;
    pthread_mutex_lock(&mutex);
    for (;;) {
        if (writer.waiting > 0)
            write_next();
        if (writer.dropped > 0 && writer.before_notice == 0)
            write_notice();
        if (writer.waiting == 0)
            wait_for_lines();
    }
    return NULL;
}

void dfs_log_writer_start(dfs_log_notice notice)
{
    pthread_condattr_t monotonic;
    sigset_t all;
    sigset_t before;
    pthread_t thread;
    int rc;

    if (writer.started)
        return;
    writer.started = true;
    writer.notice = notice;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&work, &monotonic);
    pthread_cond_init(&idle, &monotonic);
    pthread_condattr_destroy(&monotonic);
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before); /* signals are for the program's own threads */
    rc = pthread_create(&thread, NULL, run, NULL);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    DFS_ASSERT(rc == 0);
    (void)pthread_detach(thread);
}

void dfs_log_writer_put(const char *bytes, size_t count)
{
    struct line *line = dfs_alloc(sizeof *line + count);

    dfs_list_init(&line->link);
    line->count = count;
    memcpy(line->bytes, bytes, count);
    pthread_mutex_lock(&mutex);
    if (writer.waiting < DFS_LOG_LINES_MAX) {
        dfs_list_push(&writer.lines, &line->link);
        writer.waiting++;
        line = NULL;
    } else {
        count_dropped(writer.waiting);
    }
    if (writer.started && (!writer.gathers || writer.waiting >= GATHER_LINES))
        pthread_cond_signal(&work);
    pthread_mutex_unlock(&mutex);
    dfs_free(line);
}

void dfs_log_writer_flush(unsigned ms)
{
    const struct timespec until = time_after(ms);

    pthread_mutex_lock(&mutex);
    if (writer.gathers)
        pthread_cond_signal(&work);
    while (writer.started && (writer.waiting > 0 || writer.writing) &&
           pthread_cond_timedwait(&idle, &mutex, &until) == 0) {
        /* woken up: check again */
    }
    pthread_mutex_unlock(&mutex);
}

void dfs_log_writer_last_words(const char *line, size_t count, unsigned ms)
{
    struct pollfd output = {.fd = STDERR_FILENO, .events = POLLOUT};

    dfs_log_writer_flush(ms);
    if (poll(&output, 1, (int)ms) == 1 && (output.revents & POLLOUT) != 0) /* room for a whole line */
        (void)write_line(line, count);
}

uint64_t dfs_log_writer_dropped(void)
{
    uint64_t dropped;

    pthread_mutex_lock(&mutex);
    dropped = writer.dropped_total;
    pthread_mutex_unlock(&mutex);
    return dropped;
}
