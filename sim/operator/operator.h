/*
 * operator.h - a simulated operator, who does what the scenario's key "operator" asks for.
 *
 * The operator has hosts of its own, which faults do not affect. While the workload runs, replies are judged only by
 * invariants. At the end the cluster is at rest, and they must match a model or the disks exactly.
 */
#ifndef DFS_SIM_OPERATOR_OPERATOR_H
#define DFS_SIM_OPERATOR_OPERATOR_H

#include "sim/world/state.h"

struct sim_operator *sim_operator_new(struct sim_run *run); /* adds its listeners */
void sim_operator_free(struct sim_operator *admin);         /* after the world */

/* For a scenario with `heal`, once the run is at rest. It must then settle again. */
void sim_operator_heal(struct sim_operator *admin, struct sim_run *run);

/* Runs the world to resolve disputed blocks. It precedes the audit, which would otherwise read forged replicas. */
void sim_operator_resolve(struct sim_operator *admin);

/* Runs the world for the final checks. These change the cluster, so expectations must be decided first. Returns
 * whether it may have written files. */
bool sim_operator_finish(struct sim_operator *admin);

/* Follows them, also if a lasting fault has prevented them. */
void sim_operator_fail_hosts(struct sim_operator *admin);

/* The last of these steps, if the others have run. Nothing can be read afterward. */
void sim_operator_shut_down(struct sim_operator *admin);

/* Whether the final checks have run. They begin only while all metadata servers are up. */
bool sim_operator_has_finished(const struct sim_operator *admin);

#endif
