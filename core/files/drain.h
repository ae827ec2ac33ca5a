/*
 * drain.h - the first step of a mount's shutdown: collects the pages that programs have modified in the kernel's cache.
 *
 * syncfs(2) does not wait for FUSE writeback, so the pages are invalidated instead. Reads are rejected from the start,
 * which keeps programs from faulting a page in and modifying it again.
 */
#ifndef DFS_CORE_FILES_DRAIN_H
#define DFS_CORE_FILES_DRAIN_H

#include "core/files/state/request.h"

void dfs_files_on_drain(struct dfs_files *files, uint64_t id);

#endif
