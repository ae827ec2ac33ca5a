/*
 * names.h - the commands that make, move and remove names. The metadata server decides, and the cache follows its reply.
 */
#ifndef DFS_CORE_FILES_CALLS_NAMES_H
#define DFS_CORE_FILES_CALLS_NAMES_H

#include "core/files/state/request.h"

void dfs_files_on_make(struct dfs_files *files, uint64_t id, uint32_t code, const struct dfs_files_make *wanted);
void dfs_files_on_remove(struct dfs_files *files, uint64_t id, uint32_t code, const struct dfs_files_name *wanted);
void dfs_files_on_rename(struct dfs_files *files, uint64_t id, const struct dfs_files_rename *wanted);

void dfs_files_on_link(struct dfs_files *files, uint64_t id, const struct dfs_files_link *wanted);

/*
 * A program that unpacks a directory named `.snapshots` finds the snapshot index under that name, and creates files in
 * it. Unless the parent has snapshots of its own, this creates a real directory instead, and fails the command as stale
 * so that the kernel resolves the path again. If the command then returns to the index, the directory is removed.
 * true: it handles the command, and the caller must not.
 */
bool dfs_files_hides_index(struct dfs_files *files, uint64_t id, uint32_t code, const void *argument);

#endif
