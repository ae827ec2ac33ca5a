/*
 * schedules.h - takes a protected snapshot whenever the wall clock enters another period of a schedule.
 *
 * The period is journaled with the snapshot, so a failover neither repeats nor skips it. Snapshots expire by service
 * time, so a wrong clock can only misname them.
 */
#ifndef DFS_CORE_META_SNAPSHOTS_SCHEDULES_H
#define DFS_CORE_META_SNAPSHOTS_SCHEDULES_H

#include "core/meta/server/server.h"

/* Returns the next deadline (mono). */
dfs_time_ns meta_schedules_step(struct dfs_meta *meta);

#endif
