/*
 * evict.h - keeps the number of nodes near `cached_names`.
 *
 * A node that only a listing has made is freed. For the others the kernel is asked to drop its name. Nothing waits for
 * that, so it cannot deadlock with the kernel's directory locks.
 */
#ifndef DFS_CORE_FILES_CACHE_EVICT_H
#define DFS_CORE_FILES_CACHE_EVICT_H

#include "core/files/files_internal.h"

/* At the end of a step. */
void dfs_files_evict(struct dfs_files *files);

#endif
