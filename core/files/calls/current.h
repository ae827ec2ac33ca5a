/*
 * current.h - a change through a frozen node goes to the file's current content.
 *
 * The node is thawed, so that the writer sees the result. If it has viewers, they keep the old content, and the change
 * goes to the primary node instead.
 */
#ifndef DFS_CORE_FILES_CALLS_CURRENT_H
#define DFS_CORE_FILES_CALLS_CURRENT_H

#include "core/files/state/request.h"

/* Returns the node that takes a change of request->node; it may be request->other. NULL: request->go is called when
 * this should be asked again. */
struct files_node *dfs_files_current_for_change(struct files_request *request);

/* Thaws request->node in any case. false: request->go is called when this should be asked again. */
bool dfs_files_current_for_open(struct files_request *request);

/* The node's last handle is gone, and with it the need for its old content. */
void dfs_files_current_for_nobody(const struct dfs_files *files, struct files_node *node);

#endif
