/*
 * success.h - applies the reply to a successful upload to the dirty file and its node.
 */
#ifndef DFS_CORE_FILES_COMMIT_SUCCESS_H
#define DFS_CORE_FILES_COMMIT_SUCCESS_H

#include "core/files/dirty/upload.h"

/* Both free the upload. A spill becomes the base of the file, and a commit its version. */
void dfs_files_take_spill(struct files_upload *upload, const struct dfs_m_put_done *done);
void dfs_files_take_commit(struct files_upload *upload, const struct dfs_m_put_done *done);

/* Answers the requests whose changes are committed, and as durably as they want. */
void dfs_files_answer_flushes(struct files_dirty *dirty);

#endif
