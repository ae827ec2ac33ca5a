/*
 * target.h - chooses the disk, host or zone whose loss is the worst, and names servers as the operator knows them.
 */
#ifndef DFS_SIM_DRILL_TARGET_H
#define DFS_SIM_DRILL_TARGET_H

#include "sim/drill/drill.h"
#include "sim/world/state.h"

/* `run` is the plan's sample, before anything has failed. O(candidates x blocks). */
struct sim_drill_target sim_drill_target_choose(const struct sim_drill_plan *plan, const struct sim_run *run,
                                                enum sim_drill_kind kind);

/* The label of the host with this number, or else its name in the scenario. */
struct dfs_quoted sim_drill_server_name(const struct sim_scenario *scenario, uint32_t number);

/* How many hosts and zones have data servers. */
struct sim_drill_domains {
    uint32_t hosts;
    uint32_t zones;
    bool has_unplaced_control;    /* there are several zones, and that of a metadata server is unknown */
    bool has_unplaced_auth;       /* the machine of an auth server is unknown */
    struct dfs_quoted split_host; /* a machine with servers in several zones; "": none */
};
struct sim_drill_domains sim_drill_domains(const struct sim_scenario *scenario);

#endif
