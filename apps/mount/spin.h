/*
 * spin.h - decides whether the loop polls briefly before it sleeps.
 *
 * A program that walks a tree sends its next request microseconds after each reply, and waking the loop takes longer
 * than answering. Polling stops when events become rare, and when other processes need the CPU.
 */
#ifndef DFS_APPS_MOUNT_SPIN_H
#define DFS_APPS_MOUNT_SPIN_H

#include "net_real/real.h"

/* Starts zeroed. */
struct mount_spin {
    uint64_t steps; /* of the machine */
    dfs_time_ns event_at;
    bool is_busy; /* the last two events were close together */
    dfs_time_ns paused_until;
};

/* Call it before each turn of the loop. true: the turn must not sleep; other threads were offered the CPU. */
bool mount_spin(struct mount_spin *spin, const struct dfs_real *real);

#endif
