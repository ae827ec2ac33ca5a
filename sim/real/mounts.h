/*
 * mounts.h - the FUSE mounts of a real run, each a `dfs mount` process with the default cache sizes.
 *
 * Mount N belongs to client N. One more is used only by the audit, so that no cache can hide a loss.
 */
#ifndef DFS_SIM_REAL_MOUNTS_H
#define DFS_SIM_REAL_MOUNTS_H

#include "sim/real/site.h"
#include "sim/scenario/scenario.h"

struct sim_real_mounts {
    const struct sim_real_site *site; /* not owned */
    bool has_timed_commits;
    uint32_t posix; /* so many have --posix */
    bool is_hard;
    uint32_t count;              /* including the audit's */
    pid_t pids[SIM_CLIENTS_MAX]; /* 0: not running */
};

/* Returns the number of clients that need a mount, which is 0 if the workload has no program. */
uint32_t sim_real_mounts_used(const struct sim_scenario *scenario);

void sim_real_mount_path(const struct sim_real_site *site, uint32_t number, char path[SIM_REAL_PATH_BYTES]);

/* Starts nothing, and does not use the site yet. DFS_IO: the scenario needs FUSE, which is unavailable. */
enum dfs_status sim_real_mounts_init(struct sim_real_mounts *mounts, const struct sim_real_site *site,
                                     const struct sim_scenario *scenario, struct dfs_why *ret_why);

/* Mounts the cluster of $DFS_PROFILE. After DFS_IO, nothing is mounted. */
enum dfs_status sim_real_mounts_up(struct sim_real_mounts *mounts, struct dfs_why *ret_why);

/* Returns true, once for each, if a mount process has exited. */
bool sim_real_mounts_reap(struct sim_real_mounts *mounts, struct dfs_why *ret_why);

/* Unmounts all, even if they are busy or dead. It also works in a process that was forked before they started. */
void sim_real_mounts_down(struct sim_real_mounts *mounts);

#endif
