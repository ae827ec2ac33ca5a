/*
 * compact.h - rewrites the fragmented ranges of files in the background, one batch at a time.
 *
 * The metadata server chooses the ranges, and swaps the new blocks in wherever the file has not changed since they were
 * read. That creates no version, so it conflicts with no writer and invalidates no cache. A failure ends the work,
 * and later commits suggest it again.
 */
#ifndef DFS_CORE_FILES_COMMIT_COMPACT_H
#define DFS_CORE_FILES_COMMIT_COMPACT_H

#include "core/files/files_internal.h"

void dfs_files_compact(struct dfs_files *files, struct files_node *node);
void dfs_files_compaction_stop(struct dfs_files *files);

#endif
