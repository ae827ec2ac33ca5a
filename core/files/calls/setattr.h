/*
 * setattr.h - SET_ATTRIBUTES: mode, owner, modification time and size.
 */
#ifndef DFS_CORE_FILES_CALLS_SETATTR_H
#define DFS_CORE_FILES_CALLS_SETATTR_H

#include "core/files/state/request.h"

void dfs_files_on_set_attributes(struct dfs_files *files, uint64_t id, const struct dfs_files_set *wanted);

#endif
