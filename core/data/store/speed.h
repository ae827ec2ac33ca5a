/*
 * speed.h - how long the disk takes to sync a file, and whether it answers at all.
 *
 * The figure is the fastest sync of the last two periods that had one, so a burst of work does not raise it. A disk
 * that seems slow is tested in each period, because the metadata server then sends it no blocks.
 */
#ifndef DFS_CORE_DATA_STORE_SPEED_H
#define DFS_CORE_DATA_STORE_SPEED_H

#include "core/data/store/probe.h"

/* A zeroed one is fast. Times are fair. */
struct data_speed {
    dfs_time_ns period_from;
    dfs_duration_ns fastest_ns[2]; /* of this period, 0: it had no sync yet; and of the last one that had */
    dfs_duration_ns sync_ns;       /* the figure */
    bool had_slow_operation;       /* in this period */
};

/* An operation has ended after this long. */
void data_speed_note(struct data_speed *speed, const struct dfs_disk_done *done, dfs_duration_ns took_ns);

/* Call it in each step. It may start the probe. */
void data_speed_step(struct data_speed *speed, struct data_probe *probe);

/* The figure, or the time for which the disk has answered nothing. A power of two; 0: it is fast. */
uint32_t data_speed_ms(const struct data_speed *speed);

#endif
