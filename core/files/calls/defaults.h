/*
 * defaults.h - ADOPT_DEFAULTS: the options that the cluster sets for all mounts.
 *
 * A restored mount that has the private mode without having chosen it asks each leader in turn, until one says posix.
 * It then leaves that mode as soon as nothing depends on it.
 */
#ifndef DFS_CORE_FILES_CALLS_DEFAULTS_H
#define DFS_CORE_FILES_CALLS_DEFAULTS_H

#include "core/files/state/request.h"

void dfs_files_on_adopt_defaults(struct dfs_files *files, uint64_t id);

/* Called once for a restored mount, and then at the end of each step. */
void dfs_files_mode_reconsider(struct dfs_files *files);
void dfs_files_mode_advance(struct dfs_files *files);

#endif
