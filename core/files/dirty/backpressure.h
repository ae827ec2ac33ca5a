/*
 * backpressure.h - requests wait while the stage is full, as long as a commit, spill or stream will make room.
 */
#ifndef DFS_CORE_FILES_DIRTY_BACKPRESSURE_H
#define DFS_CORE_FILES_DIRTY_BACKPRESSURE_H

#include "core/files/state/request.h"

/* The request waits: `go` is called when it may be tried again (OK), or when there will be no room (NO_SPACE). */
void dfs_files_backpressure_wait(struct files_request *request);

/* Dirty files should give up room. */
static inline bool dfs_files_stage_is_short(const struct dfs_files *files)
{
    return files->stages.bytes > dfs_files_stages_limit(&files->stages) / 2 || !dfs_list_empty(&files->blocked);
}

/* Whether so many bytes may be fetched only to save round trips. */
static inline bool dfs_files_stage_can_spare(const struct dfs_files *files, uint64_t bytes)
{
    return files->stages.bytes + bytes <= dfs_files_stages_limit(&files->stages) / 2;
}

/* At the end of a step, when all else is done. */
void dfs_files_backpressure_advance(struct dfs_files *files);

#endif
