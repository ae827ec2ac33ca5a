#include "apps/cli/snapshot/work.h"

#include "core/base/minmax.h"
#include "net_real/local_file.h"
#include "net_real/real.h"

#include <stdio.h>
#include <time.h>

/* They mostly wait, and the servers sync many requests at once. */
#define THREADS 32
#define FAILURES_IN_A_ROW_MAX 32
#define PROGRESS_NS (100 * DFS_MILLISECONDS)

struct team {
    const struct work *work;
    pthread_mutex_t mutex;
    struct cli_progress progress;
    size_t next;
    size_t succeeded;
    size_t failures_in_a_row;
};

static void note_outcome(struct team *team, enum dfs_status status, const char *path)
{
    if (status == DFS_OK) {
        team->succeeded++;
        team->failures_in_a_row = 0;
    } else if (!remote_is_stopped()) {
        cli_progress_end(&team->progress);
        (void)fault_report(team->work->verb, path);
        if (status != DFS_DATA_LOST && status != DFS_EXISTS && ++team->failures_in_a_row == FAILURES_IN_A_ROW_MAX)
            remote_stop();
    }
}

static void *run_member(void *ctx)
{
    struct team *team = ctx;

    (void)pthread_mutex_lock(&team->mutex);
    while (team->next < team->work->count && !remote_is_stopped()) {
        const size_t index = team->next++;
        const char *path = "";

        (void)pthread_mutex_unlock(&team->mutex);
        const enum dfs_status status = team->work->run(team->work->ctx, index, &path);

        (void)pthread_mutex_lock(&team->mutex);
        note_outcome(team, status, path);
    }
    (void)pthread_mutex_unlock(&team->mutex);
    return NULL;
}

static void show_progress(struct team *team)
{
    const struct work *work = team->work;
    char size[CLI_SIZE_BYTES];
    char things[2 * CLI_SIZE_BYTES];

    if (work->transferred != NULL)
        (void)snprintf(things, sizeof things, "%s, %s read", work->things, cli_size(*work->transferred, size));
    (void)pthread_mutex_lock(&team->mutex);
    cli_progress_count(&team->progress, work->transferred != NULL ? things : work->things, team->succeeded,
                       work->count);
    (void)pthread_mutex_unlock(&team->mutex);
}

static void join(struct team *team, pthread_t thread)
{
    struct timespec until;

    if (!team->progress.is_on) {
        (void)pthread_join(thread, NULL);
        return;
    }
    do {
        show_progress(team);
        until = dfs_local_timespec(dfs_real_wall() + PROGRESS_NS);
    } while (pthread_timedjoin_np(thread, NULL, &until) != 0);
}

bool work_run(const struct work *work)
{
    struct team team = {.work = work, .mutex = PTHREAD_MUTEX_INITIALIZER};
    const size_t count = dfs_min(work->count, THREADS);
    pthread_t threads[THREADS];

    cli_progress_begin(&team.progress, work->things != NULL);
    for (size_t i = 0; i < count; i++)
        threads[i] = remote_spawn(run_member, &team);
    for (size_t i = 0; i < count; i++)
        join(&team, threads[i]);
    cli_progress_end(&team.progress);
    return team.succeeded == work->count;
}
