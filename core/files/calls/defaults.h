/*
 * defaults.h - ADOPT_DEFAULTS: the options that the cluster sets for all mounts.
 */
#ifndef DFS_CORE_FILES_CALLS_DEFAULTS_H
#define DFS_CORE_FILES_CALLS_DEFAULTS_H

#include "core/files/state/request.h"

void dfs_files_on_adopt_defaults(struct dfs_files *files, uint64_t id);

#endif
