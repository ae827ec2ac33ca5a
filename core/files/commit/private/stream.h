/*
 * stream.h - uploads a long new file while it is being written, without publishing any of it.
 *
 * Only the private mode and libdfs do that. The posix mode commits such a file in parts, and never enters STREAMING.
 */
#ifndef DFS_CORE_FILES_COMMIT_PRIVATE_STREAM_H
#define DFS_CORE_FILES_COMMIT_PRIVATE_STREAM_H

#include "core/files/dirty/dirty.h"

/* Enters STREAMING, and returns true, if that is wanted and possible. The file must be IDLE. */
bool dfs_files_stream_begin(struct files_dirty *dirty);

/* Sends what has been written since, or ends the stream. */
void dfs_files_stream_advance(struct files_dirty *dirty);

/* Call this before the bytes from..to are changed. A truncation changes all up to UINT64_MAX. */
void dfs_files_stream_before_change(struct files_dirty *dirty, uint64_t from, uint64_t to);

/* Call this before a change that leaves a hole from the end of the file to `to`. A stream would send it as zeros. */
void dfs_files_stream_before_hole(struct files_dirty *dirty, uint64_t to);

#endif
