/*
 * copy.h - COPY: the range is cloned into a spill of the target, which its next commit publishes.
 */
#ifndef DFS_CORE_FILES_CALLS_COPY_H
#define DFS_CORE_FILES_CALLS_COPY_H

#include "core/files/state/request.h"

void dfs_files_on_copy(struct dfs_files *files, uint64_t id, const struct dfs_files_copy *wanted);

#endif
