/*
 * writers.h - a mount tells the metadata server which files it has open for writing (WRITING). Before another host
 * renames, links or removes one, the server recalls it, and the mount commits at once what its timer would commit.
 *
 * No program waits for any of this. A new session or leader is told again.
 */
#ifndef DFS_CORE_FILES_COMMIT_WRITERS_H
#define DFS_CORE_FILES_COMMIT_WRITERS_H

#include "core/files/state/request.h"

void dfs_files_writers_init(struct dfs_files *files);
void dfs_files_writers_free(struct dfs_files *files); /* after the last handle */

/* Call these for each handle of a file. They ignore those that cannot write. */
void dfs_files_writers_open(struct dfs_files *files, const struct files_handle *handle);
void dfs_files_writers_close(struct dfs_files *files, const struct files_handle *handle);

void dfs_files_writers_recall(struct dfs_files *files, const struct dfs_m_recall *recall);

/* Call this whenever a dirty file or the session may have changed. */
void dfs_files_writers_advance(struct dfs_files *files);

/* For a recall: commits now what the timer would. Returns whether a commit of the changes up to this one is still to
 * come; the retry of a failed one does not count. */
bool dfs_files_commit_hasten(struct files_dirty *dirty, uint64_t change);

#endif
