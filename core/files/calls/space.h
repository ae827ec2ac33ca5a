/*
 * space.h - how much room the cluster has. After the first answer it is told from memory, so that `df` does not wait for a server that is away.
 */
#ifndef DFS_CORE_FILES_CALLS_SPACE_H
#define DFS_CORE_FILES_CALLS_SPACE_H

#include "core/files/state/request.h"

void dfs_files_space_init(struct files_space *space);
void dfs_files_on_space(struct dfs_files *files, uint64_t id, const struct dfs_files_node *wanted);

/*
 * After the cluster has refused an upload for lack of space, writes to all files are checked against its free space.
 * Otherwise programs that ignore the result of close would lose one file after another without an error.
 */

/* Fetches the figures right after a refusal, so that what is deleted later can be told from the earlier trash. */
void dfs_files_space_advance(struct dfs_files *files);

/* Returns true if dfs_files_space_lacks can be asked about `bytes` now. Otherwise the request resumes with current
 * figures. `has_asked` belongs to the request, and starts as false. */
bool dfs_files_space_admits(struct files_request *request, uint64_t bytes, bool *has_asked);
bool dfs_files_space_lacks(const struct dfs_files *files, uint64_t bytes);

#endif
