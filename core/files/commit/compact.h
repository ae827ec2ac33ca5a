/*
 * compact.h - rewrites the fragmented ranges of files in the background, one batch at a time.
 *
 * The metadata server chooses the ranges, and swaps the new blocks in wherever the file has not changed since they were
 * read. That creates no version, so it conflicts with no writer and invalidates no cache. A failure ends the work,
 * and the server suggests it again at a later commit.
 */
#ifndef DFS_CORE_FILES_COMMIT_COMPACT_H
#define DFS_CORE_FILES_COMMIT_COMPACT_H

#include "core/base/gate.h"
#include "core/files/state/request.h"

void dfs_files_compaction_init(struct dfs_files *files);
void dfs_files_compact(struct dfs_files *files, struct files_node *node);

/* The same when the server suggests it. If the file has holes, a mount first gives other hosts time to fill them. */
void dfs_files_compact_after_commit(struct dfs_files *files, struct files_node *node);

/* A commit of the node has uploaded so many bytes. In libdfs, they set its share of the compaction. */
void dfs_files_compaction_charge(struct dfs_files *files, const struct files_node *node, uint64_t bytes);

/* Whether the close of this node may end. Otherwise request->go is called when it has done its share, or the servers
 * stall: the commit has succeeded, and must not be held up for long. */
bool dfs_files_compaction_admits_close(struct files_request *request, const struct files_node *node);

void dfs_files_compaction_stop(struct dfs_files *files);

extern const struct dfs_gate dfs_files_compaction_gate;

#endif
