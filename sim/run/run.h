/*
 * run.h - one run of one scenario with one seed: its world, its parts and its result.
 *
 * The order of a run: the cluster starts (time 0 is when all data servers are ACTIVE and all clients are logged in);
 * workload and faults for `duration`; then up to `settle` until everything is at rest; then the audit: every file that
 * must be there is read back. Each step's verdict is the worst so far.
 *
 * Checkers and reports watch a run with listeners (hooks.h).
 */
#ifndef DFS_SIM_RUN_RUN_H
#define DFS_SIM_RUN_RUN_H

#include "sim/world/state.h"

#include <jansson.h>

/* With more steps, a machine must be looping for ever. A seed of the swarm takes some 100,000. */
#define SIM_EVENTS_MAX UINT64_C(400000000)

/* How long a cluster may take to start. Data servers try to join every five heartbeat intervals. */
#define SIM_START_LIMIT_NS (300 * DFS_SECONDS)

/* Makes the world and the cluster. The scenario must outlive the run. */
struct sim_run *sim_run_new(const struct sim_scenario *scenario, const struct sim_run_options *options);

/* The same with another date than the fixed one, unless `wall` is 0. */
struct sim_run *sim_run_new_at(const struct sim_scenario *scenario, const struct sim_run_options *options,
                               dfs_wall_ns wall);

/* Runs everything from the start to the verdict. Call it once. */
void sim_run_go(struct sim_run *run);

/* A workload outside the simulator, which advances the world itself. */
struct sim_driver {
    void (*work)(struct sim_run *run, void *arg);  /* from time 0; `duration` is over when it returns */
    void (*check)(struct sim_run *run, void *arg); /* after the audit */
    void *arg;
};

/* Like sim_run_go. `driver` may be NULL. */
void sim_run_drive(struct sim_run *run, const struct sim_driver *driver);

/* Reports an event of the scenario language. `host` is the affected host, such as an evicted data server, or NULL. */
void sim_run_event(struct sim_run *run, enum sim_event event, struct sim_host *host);

/*
 * The same in parts, for callers that move the world themselves: begin (false: the cluster did not start, and the
 * verdict says so); run the world; stop at the end of `duration`; run the world until sim_run_at_rest (if not, `why`
 * names what is still under way); end.
 */
bool sim_run_begin(struct sim_run *run);
void sim_run_stop(struct sim_run *run);
bool sim_run_at_rest(struct sim_run *run, char *why, size_t room);
void sim_run_end(struct sim_run *run);
void sim_run_free(struct sim_run *run);

/*
 * Gives the run another future: `suffix` changes all later draws (sim_world_suffix), the moments of random faults
 * included. For a process that was forked off a run, at any moment.
 */
void sim_run_suffix(struct sim_run *run, uint64_t suffix);

#endif
