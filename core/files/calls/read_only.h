/* read_only.h - nothing in a snapshot can be changed. */
#ifndef DFS_CORE_FILES_CALLS_READ_ONLY_H
#define DFS_CORE_FILES_CALLS_READ_ONLY_H

#include "core/files/state/request.h"

/* Whether the command would change a snapshot. The server would refuse it too, but only after a write or a queued
 * change has seemed to succeed. */
bool dfs_files_changes_snapshot(const struct dfs_files *files, uint32_t code, const void *argument);

/* Whether the node is the `.snapshots` of a live directory, so that a real directory may take its place. */
static inline bool dfs_files_is_live_index(const struct files_node *node)
{
    return node->past.tick == DFS_TICK_INDEX && node->is_named && !dfs_files_node_is_past(node->parent);
}

#endif
