/*
 * patch.h - the strategy of a mount: only the written bytes are sent, and holes stay holes.
 */
#ifndef DFS_CORE_FILES_COMMIT_PATCH_H
#define DFS_CORE_FILES_COMMIT_PATCH_H

#include "core/files/dirty/dirty.h"
#include "core/files/dirty/plan.h"

/* As the strategy's `plan`, but also for a file that was only appended to. */
enum dfs_edit dfs_files_patch_plan_edits(struct files_dirty *dirty, struct files_plan *ret_plan);

#endif
