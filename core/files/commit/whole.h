/*
 * whole.h - plans that send whole blocks, so that the version needs no slices. Each returns as a strategy's `plan`.
 *
 * Appends, tiny files and files that were completely rewritten are stored in this way.
 */
#ifndef DFS_CORE_FILES_COMMIT_WHOLE_H
#define DFS_CORE_FILES_COMMIT_WHOLE_H

#include "core/files/dirty/dirty.h"
#include "core/files/dirty/plan.h"

/* Old blocks can be reused only if they are as durable as somebody wants the file to be. */
bool dfs_files_may_reuse(const struct files_dirty *dirty);

/* Whether the next upload is a commit that only adds blocks at the end. */
bool dfs_files_whole_appends(const struct files_dirty *dirty);

/* The appended bytes, and sometimes the small blocks before them. */
enum dfs_edit dfs_files_whole_plan_append(struct files_dirty *dirty, struct files_plan *ret_plan);

/* The whole file, or only its end if nothing was changed at an offset. */
enum dfs_edit dfs_files_whole_plan(struct files_dirty *dirty, struct files_plan *ret_plan);

#endif
