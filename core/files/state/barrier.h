/*
 * barrier.h - requests that depend on the changes in the write-behind queue wait until the server has them.
 */
#ifndef DFS_CORE_FILES_STATE_BARRIER_H
#define DFS_CORE_FILES_STATE_BARRIER_H

#include "core/files/state/request.h"

/* true: the queue is empty. Otherwise request->go is called with OK when it is. */
static inline bool dfs_files_barrier(struct files_request *request)
{
    struct files_queue *queue = &request->files->queue;

    if (queue->count == 0)
        return true;
    dfs_list_push(&queue->draining, &request->waits);
    queue->is_urgent = queue->is_due = true;
    return false;
}

/* The same, if the server does not know the node's name and attributes, or the names in it. */
static inline bool dfs_files_barrier_for(struct files_request *request, const struct files_node *node)
{
    return node->queued == 0 || dfs_files_barrier(request);
}

/* The same before the content changes: a commit that is queued must have what the file held when it was closed. */
static inline bool dfs_files_barrier_for_content(struct files_request *request, const struct files_node *node)
{
    return !node->is_closing || dfs_files_barrier(request);
}

#endif
