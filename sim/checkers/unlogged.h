/*
 * unlogged.h - deletions that a data server has carried out although its full disk could not log them.
 *
 * The record stays readable on the disk until its pack is rewritten. If the server restarts before that, it reports
 * the block, which must then be deleted again.
 */
#ifndef DFS_SIM_CHECKERS_UNLOGGED_H
#define DFS_SIM_CHECKERS_UNLOGGED_H

#include "sim/world/state.h"

/* Empty when zeroed. */
struct sim_unlogged {
    struct sim_unlogged_deletion *at;
    size_t count;
};

/* For each REMOVE_DONE that is sent. */
void sim_unlogged_note(struct sim_run *run, struct sim_unlogged *unlogged, const struct sim_seen *seen);
void sim_unlogged_close(struct sim_unlogged *unlogged);

/* Whether this happened to the block, or to a shard of it, in the host's present life. */
bool sim_unlogged_has(const struct sim_unlogged *unlogged, const struct sim_host *host,
                      const struct dfs_block_id *block);

#endif
