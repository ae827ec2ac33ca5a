/*
 * xattrs.h - GET_XATTRS and SET_XATTR. They go to the metadata server at once; only their absence is cached.
 */
#ifndef DFS_CORE_FILES_CALLS_XATTRS_H
#define DFS_CORE_FILES_CALLS_XATTRS_H

#include "core/files/state/request.h"

void dfs_files_on_get_xattrs(struct dfs_files *files, uint64_t id, const struct dfs_files_get_xattrs *wanted);
void dfs_files_on_set_xattr(struct dfs_files *files, uint64_t id, const struct dfs_files_xattr *wanted);

#endif
