/*
 * action.h - starts a cluster, and carries out a drill's failure or operation on it.
 */
#ifndef DFS_SIM_DRILL_ACTION_H
#define DFS_SIM_DRILL_ACTION_H

#include "sim/drill/drill.h"
#include "sim/run/run.h"

/* How often sim_action_advance must be called until it returns true. */
#define SIM_ACTION_STEP_NS (100 * DFS_MILLISECONDS)

enum sim_action_phase { SIM_ACTION_STOPPING, SIM_ACTION_DOWN, SIM_ACTION_STARTING };

struct sim_action {
    struct sim_run *run;
    dfs_duration_ns down_ns;
    uint32_t *turns; /* the servers to restart, in order */
    uint32_t turns_count;
    uint32_t turn;
    enum sim_action_phase phase;
    dfs_time_ns since; /* the world's time of the last change */
};

/* Runs the cluster until it has left safe mode. The hooks are for the whole run. false: see *ret_why. Close the action
 * in either case. */
bool sim_action_open(struct sim_action *action, const struct sim_scenario *scenario,
                     const struct sim_drill_options *options, const struct sim_hooks *hooks, void *state,
                     struct dfs_why *ret_why);
void sim_action_close(struct sim_action *action);

void sim_action_begin(struct sim_action *action, enum sim_drill_kind kind, const struct sim_drill_target *target);

/* Continues a restart. true: the action is complete. */
bool sim_action_advance(struct sim_action *action);

/* Runs the world for this long, or until a hook stops it. false: it has used up its events; see *ret_why. */
bool sim_action_wait(const struct sim_action *action, dfs_duration_ns ns, struct dfs_why *ret_why);

/* The leader, if it serves requests and knows its data servers; otherwise NULL. */
const struct dfs_meta *sim_action_leader(const struct sim_action *action);

/* Longer than the cluster waits for any failure, retry or failover. */
dfs_duration_ns sim_action_patience(const struct dfs_settings *settings);

#endif
