/* kept.h - the blocks without a file that the leader keeps on purpose. Reads the leader's private state. */
#ifndef DFS_SIM_CHECKERS_KEPT_H
#define DFS_SIM_CHECKERS_KEPT_H

#include "sim/world/state.h"

/*
 * How many such blocks a data server may have now. A block from before the leader's start may belong to a file that
 * is missing from an older copy of the journal, so the leader counts it and keeps it for `lost_keep`; after a recovery,
 * until an operator removes it. A block that the leader has not counted would stay for ever.
 */
uint64_t sim_kept_blocks(const struct sim_run *run, uint32_t data);

/* Whether the leader has this version, and a session that has lapsed pins it. */
bool sim_kept_for_lapsed(const struct sim_run *run, const struct dfs_id *file);
/* Whether the leader has this version, and keeps it for its newest backup. */
bool sim_kept_for_backup(const struct sim_run *run, const struct dfs_id *file);
/* Whether the leader has this upload, and it is a stream of a mount whose session has been silent for a while. */
bool sim_kept_stream(const struct sim_run *run, const struct dfs_id *file);

#endif
