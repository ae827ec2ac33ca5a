/*
 * open.h - the life of a handle: CREATE, OPEN, FLUSH, SYNC and RELEASE.
 */
#ifndef DFS_CORE_FILES_CALLS_OPEN_H
#define DFS_CORE_FILES_CALLS_OPEN_H

#include "core/files/state/request.h"

void dfs_files_on_create(struct dfs_files *files, uint64_t id, const struct dfs_files_make *wanted);
void dfs_files_on_open(struct dfs_files *files, uint64_t id, const struct dfs_files_open *wanted);
void dfs_files_on_flush(struct dfs_files *files, uint64_t id, uint32_t code, const struct dfs_files_handle *wanted);
void dfs_files_on_release(struct dfs_files *files, const struct dfs_files_handle *wanted);

/* Frees the handles that nobody has open any more, as soon as no request uses them. */
void dfs_files_released_free(struct dfs_files *files);
void dfs_files_handles_release(struct dfs_files *files); /* all: the machine ends */

/* Adds the handle of a file to its node's counts of readers, viewers and followers, or removes it. */
void dfs_files_handle_count(const struct files_handle *handle, bool opens);

#endif
