/*
 * rebase.h - applies a spill to the newest version, after its commit has conflicted with another host's.
 *
 * Each step names as many written ranges as a commit can, and makes a hidden version. No byte is uploaded, and other
 * hosts see nothing until the result is committed.
 */
#ifndef DFS_CORE_FILES_COMMIT_REBASE_H
#define DFS_CORE_FILES_COMMIT_REBASE_H

#include "core/files/dirty/dirty.h"

/* Makes dirty->rebase. When that ends, the dirty file is due. Either `must_rebase` is cleared, or `fill_status` has the
 * failure, or the file has changed again and the rebase is to be repeated. */
void dfs_files_rebase_start(struct files_dirty *dirty);

/* Harmless if none runs. */
void dfs_files_rebase_drop(struct files_dirty *dirty);

#endif
