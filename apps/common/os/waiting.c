#include "apps/common/os/waiting.h"

#include "core/base/mem.h"
#include "core/conf/text.h"
#include "net_real/real.h"

#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <uv.h>

struct dfs_waiting {
    uv_thread_t thread;
    uv_mutex_t lock;
    uv_cond_t stopped;
    bool is_stopped;
    char text[DFS_WHY_BYTES];
};

static void report(void *ctx)
{
    struct dfs_waiting *waiting = ctx;
    uint64_t pause_ns = DFS_WAITING_FIRST_MS * DFS_MILLISECONDS;

    uv_mutex_lock(&waiting->lock);
    while (!waiting->is_stopped) {
        if (uv_cond_timedwait(&waiting->stopped, &waiting->lock, pause_ns) == UV_ETIMEDOUT) {
            (void)fprintf(stderr, "%s (retrying)\n", waiting->text);
            pause_ns = DFS_WAITING_REPEAT_MS * DFS_MILLISECONDS;
        }
    }
    uv_mutex_unlock(&waiting->lock);
}

/* Signals must keep interrupting the caller's thread, so the new one blocks them. */
static bool start_thread(struct dfs_waiting *waiting)
{
    sigset_t all;
    sigset_t before;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_BLOCK, &all, &before);
    const int error = uv_thread_create(&waiting->thread, report, waiting);

    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return error == 0;
}

struct dfs_waiting *dfs_waiting_start(const char *format, ...)
{
    struct dfs_waiting *waiting = dfs_alloc_zero(sizeof *waiting);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(waiting->text, sizeof waiting->text, format, arguments);
    va_end(arguments);
    if (uv_mutex_init(&waiting->lock) == 0) {
        if (uv_cond_init(&waiting->stopped) == 0) {
            if (start_thread(waiting))
                return waiting;
            uv_cond_destroy(&waiting->stopped);
        }
        uv_mutex_destroy(&waiting->lock);
    }
    dfs_free(waiting);
    return NULL;
}

void dfs_waiting_stop(struct dfs_waiting *waiting)
{
    if (waiting == NULL)
        return;
    uv_mutex_lock(&waiting->lock);
    waiting->is_stopped = true;
    uv_cond_signal(&waiting->stopped);
    uv_mutex_unlock(&waiting->lock);
    (void)uv_thread_join(&waiting->thread);
    uv_cond_destroy(&waiting->stopped);
    uv_mutex_destroy(&waiting->lock);
    dfs_free(waiting);
}
