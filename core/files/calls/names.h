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
 * A program that unpacks a tree with a directory `.snapshots` finds the index there, and goes on to fill it. Unless the
 * parent has snapshots of its own, a real directory then takes that name, and the command fails as stale, so that the
 * kernel resolves its path again. Returns whether the command is such a one, and was taken over.
 */
bool dfs_files_hides_index(struct dfs_files *files, uint64_t id, uint32_t code, const void *argument);

#endif
