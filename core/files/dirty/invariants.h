/*
 * invariants.h - the legal combinations of a dirty file's fields. Both functions abort on a violation.
 */
#ifndef DFS_CORE_FILES_DIRTY_INVARIANTS_H
#define DFS_CORE_FILES_DIRTY_INVARIANTS_H

#include "core/files/dirty/dirty.h"

/* What holds whenever the file's state machine runs. */
void dfs_files_dirty_assert_valid(const struct files_dirty *dirty);

/* The same, and what holds at the start of the phase that the file has just entered. */
void dfs_files_dirty_assert_entered(const struct files_dirty *dirty);

#endif
