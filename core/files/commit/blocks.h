/*
 * blocks.h - the strategy in a cluster without extents, whose versions consist of whole blocks.
 */
#ifndef DFS_CORE_FILES_COMMIT_BLOCKS_H
#define DFS_CORE_FILES_COMMIT_BLOCKS_H

#include "core/files/dirty/dirty.h"

/* Whether an append sends the whole file. Clients of 0.1 cannot read appended blocks, and they are supported until the
 * cluster's features are enabled. */
bool dfs_files_appends_by_rewriting(const struct files_dirty *dirty);

#endif
