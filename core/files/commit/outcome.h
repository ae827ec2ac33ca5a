/*
 * outcome.h - decides what follows from the end of an upload: a commit, a retry, or an error.
 */
#ifndef DFS_CORE_FILES_COMMIT_OUTCOME_H
#define DFS_CORE_FILES_COMMIT_OUTCOME_H

#include "core/files/dirty/upload.h"

/* The `done` of an upload in the phase UPLOADING. Frees it, now or after a further request. */
void dfs_files_outcome_take(struct files_upload *upload, const struct dfs_client_result *result);

/* The same for a failure that does not come from a server. */
void dfs_files_outcome_fail(struct files_upload *upload, const struct dfs_client_result *result);

/* Notes whether the upload has ended for lack of space, so that later writes can fail. */
void dfs_files_outcome_note_refusal(struct files_dirty *dirty, enum dfs_status status);

#endif
