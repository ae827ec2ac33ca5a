/* cpu_time.h - the limits of a search count processor time, so that a busy machine gives the same answer. */
#ifndef DFS_SIM_SEARCH_CPU_TIME_H
#define DFS_SIM_SEARCH_CPU_TIME_H

#include "core/base/time.h"

/* Of this process since its start or fork, and of all descendants that have been waited for. */
dfs_duration_ns sim_cpu_time(void);

/* Kills this process with SIGPROF when it has used so many more seconds. Its children do not inherit the limit. */
void sim_cpu_time_limit(unsigned seconds);

#endif
