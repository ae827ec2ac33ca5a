/*
 * judge.h - judges a real run: expectations, faults without effect, broken promises. Makes the object of `run --json`.
 *
 * Time limits are SIM_REAL_SLACK_NS wider than in the simulator, because the machine also runs other programs.
 */
#ifndef DFS_SIM_REAL_JUDGE_H
#define DFS_SIM_REAL_JUDGE_H

#include "sim/real/clients.h"
#include "sim/real/events.h"
#include "sim/real/faults.h"

/* An event may come this much later than expected: processes start, disks sync, and continuous integration shares its
 * processors. */
#define SIM_REAL_SLACK_NS (4 * DFS_SECONDS)

/* A run that has ended. It owns none of its members. */
struct sim_real_course {
    const struct sim_scenario *scenario;
    uint64_t seed;
    const struct sim_real_faults *faults;
    const struct sim_real_events *events;
    const struct sim_real_clients *clients;
    /* when the last operation was answered and all blocks had their copies, after the last fault; DFS_NEVER: not within
     * `settle` */
    dfs_time_ns replicated_at;
    const char *stuck;     /* what the run was waiting for at the end of `settle`; NULL: nothing */
    bool is_metadata_down; /* so there was no audit */
    dfs_time_ns end;
};

/* Whether the run must continue at this time, for its `duration` or until it can tell what the expectations ask. */
bool sim_real_judge_waits(const struct sim_real_course *course, dfs_time_ns now);

/* Returns the result as a new reference. */
json_t *sim_real_judge(const struct sim_real_course *course);

#endif
