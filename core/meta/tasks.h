/*
 * tasks.h - runs the tasks of tasks.def.
 */
#ifndef DFS_CORE_META_TASKS_H
#define DFS_CORE_META_TASKS_H

#include "core/meta/server/server.h"

/* After the modules that the tasks stand on have been created, and before these are freed. */
void meta_tasks_init(struct dfs_meta *meta);
void meta_tasks_close(struct dfs_meta *meta);

/* The journal is replayed, and requests are served from now on. */
void meta_tasks_start(struct dfs_meta *meta);

/* After each event. Returns the next deadline (mono). */
dfs_time_ns meta_tasks_step(struct dfs_meta *meta);

#endif
