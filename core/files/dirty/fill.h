/*
 * fill.h - fetches parts of the old version of a file that is being written, into its stage.
 */
#ifndef DFS_CORE_FILES_DIRTY_FILL_H
#define DFS_CORE_FILES_DIRTY_FILL_H

#include "core/files/dirty/dirty.h"

/* Fetches what is missing from `from` on, at least up to `to`, unless it is on its way already. At the end all in dirty->waiting are woken, and the dirty is due.
 * Whoever waits then looks again. */
void dfs_files_fill(struct files_dirty *dirty, uint64_t from, uint64_t to);
void dfs_files_fills_drop(struct files_dirty *dirty);

#endif
