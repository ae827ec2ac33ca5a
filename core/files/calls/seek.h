/*
 * seek.h - SEEK: the next hole or data, from the uncommitted changes and the extents of the version below them.
 */
#ifndef DFS_CORE_FILES_CALLS_SEEK_H
#define DFS_CORE_FILES_CALLS_SEEK_H

#include "core/files/state/request.h"

void dfs_files_on_seek(struct dfs_files *files, uint64_t id, const struct dfs_files_seek *wanted);

#endif
