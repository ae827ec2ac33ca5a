/*
 * episode.h - runs a sample cluster from a failure until it has recovered, in steps of the real cluster's time.
 *
 * Time in which blocks are being copied is stretched (sample.h). Time in which the cluster waits is not: detection,
 * repair_grace, safe mode. If repair cannot finish, the episode waits for the failed disks to be replaced.
 * An episode is deterministic, so a forked process takes the same steps as its parent.
 */
#ifndef DFS_SIM_RISK_EPISODE_H
#define DFS_SIM_RISK_EPISODE_H

#include "sim/risk/exposure.h"
#include "sim/risk/sample.h"

/* A stretch of time with about the same exposure. */
struct sim_episode_step {
    dfs_time_ns from; /* of the world; equal to `to` for a wait that is not simulated */
    dfs_time_ns to;
    double real_from_s;
    double real_s;
    bool is_stretched;
    bool is_whole;                /* at its start */
    double fatal[SIM_UNIT_KINDS]; /* mean numbers of units, as in sim_exposure */
    double safe[SIM_UNIT_KINDS];
};

struct sim_episode {
    struct sim_run *run;
    struct sim_exposures *exposures;
    struct sim_exposure healthy;
    struct sim_exposure exposure; /* now */
    struct sim_exposure before;   /* just before the last failure */
    struct sim_sample sample;
    double replace_s;
    double real_s;
    double grace_until_s;
    double *failed_s;          /* by data server: when it failed, while it is down */
    size_t failed_count;       /* of servers, including those that were replaced */
    bool is_repairing;         /* and every failure has been detected */
    uint64_t copies;           /* that repair had made at `progress_at` */
    dfs_time_ns progress_at;   /* of the world: the last copy, failure or replacement */
    dfs_time_ns phase_since;   /* of the world: the last failure, eviction, or start or end of repair */
    dfs_duration_ns detection; /* how long the last failure took to be detected */
};

/* Starts the cluster. The scenario must outlive the episode. false: see *ret_why. Close it in either case. */
bool sim_episode_open(struct sim_episode *episode, const struct sim_scenario *scenario, const struct sim_sample *sample,
                      double replace_s, uint64_t seed, struct dfs_why *ret_why);
void sim_episode_close(struct sim_episode *episode);

/* Runs to this time of the world, which stands for `real_s`. Then a unit fails without losing data. `share` and the
 * result are as in sim_exposures_select; the result is 0 if there is no such unit. */
double sim_episode_fail(struct sim_episode *episode, dfs_time_ns at, double real_s, enum sim_unit_kind kind,
                        double share);

/* Whether a failed server has not been evicted yet. */
bool sim_episode_is_undetected(const struct sim_episode *episode);

/* All replicas exist. If repair has had to put them into one host or zone, the failed disks were also replaced. */
bool sim_episode_is_over(const struct sim_episode *episode);

/* Call this until the episode is over. false: the repair cannot finish. */
bool sim_episode_step(struct sim_episode *episode, struct sim_episode_step *ret_step);

#endif
