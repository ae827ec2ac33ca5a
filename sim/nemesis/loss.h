/*
 * loss.h - decides whether a file that could not be read was really unreachable. It reads the simulated disks at that
 * moment and does not count faults.
 */
#ifndef DFS_SIM_NEMESIS_LOSS_H
#define DFS_SIM_NEMESIS_LOSS_H

#include "sim/replicas/copies.h"

enum sim_loss {
    SIM_LOSS_NONE,  /* every block has a good copy where a client can get it */
    SIM_LOSS_REACH, /* some block has good copies only on servers that are down, cut off, on a bad link, or no members */
    SIM_LOSS_GONE   /* some block has no good copy on any disk */
};

/*
 * The worst state of any block of the file. A copy is within reach if it is good and its server runs. The server must
 * also have been ACTIVE and free of faults for `lately`, so that a client could find it again.
 */
enum sim_loss sim_loss_of(struct sim_run *run, const struct sim_version *version, dfs_duration_ns lately);

/* The same for all versions that existed at the path since `since` (the world's time). NONE only if every version that
 * a read could mean is there. */
enum sim_loss sim_loss_of_path(struct sim_run *run, const char *path, dfs_time_ns since, dfs_duration_ns lately);

/*
 * For a path with blocks that have no good copy on any disk: whether faults took each of them. A copy can rot, be lost
 * with its disk, or be unsynced because durability was "async". Otherwise the cluster itself removed the last copies.
 */
bool sim_loss_is_by_faults(struct sim_run *run, const char *path);

/* The same for one version. */
bool sim_loss_of_version_is_by_faults(struct sim_run *run, const struct sim_version *version);

/* How long a client may need to notice that a copy is within reach again: one request timeout and its back-off. */
dfs_duration_ns sim_loss_timeout(const struct sim_run *run);

/* Whether the block may be deleted although a newer version shares it: the restored backup lacks that version, and the
 * version that it does list has been in the trash for trash_keep since. */
bool sim_loss_has_expired_since_restore(const struct sim_run *run, const struct dfs_block_id *block);

/* Whether no disk has an intact replica, although no fault has destroyed one and no restored backup was too old. */
bool sim_loss_of_block_is_unexcused(struct sim_run *run, const struct sim_block *block);

#endif
