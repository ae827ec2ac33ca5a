#include "apps/common/os/deadline.h"

#include <signal.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

static const char *volatile last_line;
static volatile sig_atomic_t exit_code;

static void on_alarm(int number)
{
    (void)number;
    (void)!write(STDERR_FILENO, last_line, strlen(last_line));
    _exit(exit_code);
}

void dfs_deadline_set(dfs_time_ns deadline, const char *line, int code)
{
    const dfs_time_ns now = dfs_real_mono();
    const dfs_duration_ns left_ns = dfs_time_max(deadline, now + DFS_MILLISECONDS) - now;
    const struct itimerval timer = {
        .it_value = {.tv_sec = (time_t)(left_ns / DFS_SECONDS), .tv_usec = (long)(left_ns % DFS_SECONDS / 1000)}};

    last_line = line;
    exit_code = code;
    (void)signal(SIGALRM, on_alarm);
    (void)setitimer(ITIMER_REAL, &timer, NULL);
}

void dfs_deadline_clear(void)
{
    const struct itimerval never = {{0, 0}, {0, 0}};

    (void)setitimer(ITIMER_REAL, &never, NULL);
}
