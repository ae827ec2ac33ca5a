/*
 * task.h - background work of the metadata server. core/meta/tasks.def lists all tasks, and says when each one runs.
 */
#ifndef DFS_CORE_META_SERVER_TASK_H
#define DFS_CORE_META_SERVER_TASK_H

#include "core/meta/server/server.h"

/* Only `step` is required. */
struct meta_task {
    /* These create and free the task's own state. Neither may use that of another task. */
    void (*init)(struct dfs_meta *meta);
    void (*close)(struct dfs_meta *meta);

    /* The journal is replayed, and this server leads from now on. */
    void (*start)(struct dfs_meta *meta);

    /* Does a bounded amount of work, and usually finds none. Returns the latest time (mono) of its next call: meta->now
     * if more can be done at once, or DFS_NEVER if only an event can bring more. */
    dfs_time_ns (*step)(struct dfs_meta *meta);

    /* The tasks WHEN_REPLICAS_CHANGE give each other work. After all their steps, this says when this task has some,
     * in fair time. */
    dfs_time_ns (*deadline)(const struct dfs_meta *meta);
};

/* The result of a step that has no timer. */
static inline dfs_time_ns meta_task_again_if(const struct dfs_meta *meta, bool has_more)
{
    return has_more ? meta->now : DFS_NEVER;
}

#endif
