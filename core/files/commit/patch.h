/*
 * patch.h - the plan of a commit in a cluster with extents: only the written bytes are sent, and holes stay holes.
 */
#ifndef DFS_CORE_FILES_COMMIT_PATCH_H
#define DFS_CORE_FILES_COMMIT_PATCH_H

#include "core/files/dirty/dirty.h"
#include "core/files/dirty/plan.h"

/* Whether the next upload should be a patch. Files that are tiny or completely rewritten, and appends to whole blocks,
 * are stored without slices, so that older clients can read them. */
bool dfs_files_patch_is_wanted(const struct files_dirty *dirty);

/* false: the unsynced ranges of the base are being fetched. The file is then due again; a failure is in fill_status. */
bool dfs_files_patch_has_unsynced(struct files_dirty *dirty);

/* The plan includes dirty->unsynced. `kind` is not APPEND. */
void dfs_files_patch_plan(const struct files_dirty *dirty, enum dfs_edit kind, struct files_plan *ret_plan);

#endif
