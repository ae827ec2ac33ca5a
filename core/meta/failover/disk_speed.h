/*
 * disk_speed.h - how long a metadata server's disk takes to write and sync a batch, and whether it is lastingly slow.
 *
 * The syncs of each period of five seconds are averaged. Four slow periods in a row make the disk slow, and a fast one
 * ends that. A checkpoint slows down any disk, so all the periods that it spans count as one.
 */
#ifndef DFS_CORE_META_FAILOVER_DISK_SPEED_H
#define DFS_CORE_META_FAILOVER_DISK_SPEED_H

#include "core/base/time.h"

/* What a server reports. */
struct meta_sync_time {
    uint32_t ms; /* the mean of the last period that had a sync, rounded up; 0: not known */
    bool is_slow;
};

/* Begins as zeros. Times are fair. */
struct meta_disk_speed {
    struct meta_sync_time figure;
    dfs_time_ns period_from;
    dfs_duration_ns total_ns; /* of the syncs of this period */
    uint32_t syncs;
    dfs_time_ns synced_at;
    uint32_t slow_periods;       /* in a row */
    bool has_counted_checkpoint; /* the last slow period ended during a checkpoint, which is still running */
};

void meta_disk_speed_note(struct meta_disk_speed *speed, dfs_time_ns now, dfs_duration_ns took_ns);
void meta_disk_speed_step(struct meta_disk_speed *speed, dfs_time_ns now, bool is_in_checkpoint);

/* Whether the disk has been idle for a whole period. */
bool meta_disk_speed_is_idle(const struct meta_disk_speed *speed, dfs_time_ns now);

/* Whether the disk is slow, or may be becoming so. All servers then keep their figures recent. */
bool meta_sync_is_suspect(struct meta_sync_time time);

/* Whether the first disk is slow, and the second is known to be much faster. */
bool meta_sync_is_much_slower(struct meta_sync_time time, struct meta_sync_time other);

#endif
