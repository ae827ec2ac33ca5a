/*
 * holds.h - the files that a cluster has at time 0 without an upload ("cluster": {"holds": ...}).
 *
 * The state is built as the machines would have left it: block files on the disks of data servers that the product's own placement chooses, and a checkpoint on
 * metadata's disk. Then the machines start on their disks as after any stop. Checkers get the same files as acknowledged PUTs.
 *
 * The files share a few contents, so their bytes cost little memory.
 */
#ifndef DFS_SIM_RUN_HOLDS_H
#define DFS_SIM_RUN_HOLDS_H

#include "sim/run/run.h"

/* Of these files, about so many are read back at the end, drawn by the seed. */
#define SIM_HELD_READ 100

/* Before the cluster starts. A cluster that lacks features gets a checkpoint even without files.
 * false: not all copies found room, and the verdict says so. */
bool sim_holds_build(struct sim_run *run);

/* At time 0: tells the ledger and all listeners that the files were put and acknowledged. */
void sim_holds_tell(struct sim_run *run);

/* Is what must stand at this path one of these files still? */
static inline bool sim_holds_has(const struct sim_run *run, const struct sim_path *path)
{
    return path->floor_version > 0 && path->floor_version <= run->files_held;
}

#endif
