/*
 * setattr.h - SET_ATTRIBUTES: mode, owner, modification time and size.
 */
#ifndef DFS_CORE_FILES_CALLS_SETATTR_H
#define DFS_CORE_FILES_CALLS_SETATTR_H

#include "core/files/state/request.h"

void dfs_files_on_set_attributes(struct dfs_files *files, uint64_t id, const struct dfs_files_set *wanted);

/* Whether the group that programs see on this node is none of these. */
bool dfs_files_is_outside_group(const struct dfs_files *files, const struct files_node *node, const uint32_t *groups,
                                size_t groups_count);

#endif
