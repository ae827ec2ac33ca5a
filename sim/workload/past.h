/*
 * past.h - judges copies, and operations on snapshots and the paths below them.
 *
 * A result must fit what its path meant at some moment of the operation, according to the full copies of
 * sim/replicas/snapshots.h. The bytes of a file are those that its PUT sent. For other writers, they come from the
 * disks.
 */
#ifndef DFS_SIM_WORKLOAD_PAST_H
#define DFS_SIM_WORKLOAD_PAST_H

#include "sim/nemesis/loss.h"
#include "sim/world/state.h"

/* Adds a listener, which owns the result. */
struct sim_past *sim_past_new(struct sim_run *run);

/* Call it before the ledger gets the result. `file` is the one that the result names, or NULL. */
void sim_past_judge(struct sim_past *past, const struct sim_operation *operation,
                    const struct dfs_client_result *result, const struct dfs_id *file);

/* As sim_loss_of, for the file in a snapshot that a running operation reads. SIM_LOSS_NONE if there is none. */
enum sim_loss sim_past_loss(const struct sim_past *past, const struct sim_operation *read, dfs_duration_ns lately);

#endif
