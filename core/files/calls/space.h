/*
 * space.h - how much room the cluster has. After the first answer it is told from memory, so that `df` does not wait for a server that is away.
 */
#ifndef DFS_CORE_FILES_CALLS_SPACE_H
#define DFS_CORE_FILES_CALLS_SPACE_H

#include "core/files/state/request.h"

void dfs_files_space_init(struct files_space *space);
void dfs_files_on_space(struct dfs_files *files, uint64_t id, const struct dfs_files_node *wanted);

#endif
