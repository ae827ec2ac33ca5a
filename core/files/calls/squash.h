/*
 * squash.h - root_squash: runs root's commands as the user DFS_FILES_SQUASHED_ID.
 *
 * The kernel lets root pass its permission checks, so they are repeated here, with the attributes that the kernel has
 * just seen. Open descriptors keep the rights with which they were opened.
 */
#ifndef DFS_CORE_FILES_CALLS_SQUASH_H
#define DFS_CORE_FILES_CALLS_SQUASH_H

#include "core/files/state/request.h"

typedef void files_dispatch(struct dfs_files *files, uint64_t id, uint32_t code, const void *argument);

/* Answers a command of root with DENIED, or passes it to `dispatch`, now or after fetching ACLs. */
void dfs_files_squash(struct dfs_files *files, uint64_t id, uint32_t code, const void *argument,
                      files_dispatch *dispatch);

#endif
