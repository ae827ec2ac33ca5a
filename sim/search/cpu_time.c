#include "sim/search/cpu_time.h"

#include <sys/resource.h>
#include <sys/time.h>

static dfs_duration_ns used_by(int who)
{
    struct rusage used = {};

    (void)getrusage(who, &used);
    return (dfs_duration_ns)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) * DFS_SECONDS +
           (dfs_duration_ns)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) * DFS_MICROSECONDS;
}

dfs_duration_ns sim_cpu_time(void)
{
    return used_by(RUSAGE_SELF) + used_by(RUSAGE_CHILDREN);
}

void sim_cpu_time_limit(unsigned seconds)
{
    (void)setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_sec = seconds}, nullptr);
}
