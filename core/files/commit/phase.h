/*
 * phase.h - the transitions of a dirty file (dirty.h), and what each one resets.
 */
#ifndef DFS_CORE_FILES_COMMIT_PHASE_H
#define DFS_CORE_FILES_COMMIT_PHASE_H

#include "core/files/dirty/upload.h"

/* `why` names the path of the gate. The file becomes due. */
void dfs_files_phase_enter(struct files_dirty *dirty, enum files_dirty_phase next, const char *why);

/* Has no effect once the merge has been skipped for this commit. */
void dfs_files_phase_set_tail_merge(struct files_dirty *dirty, bool is_running);

/* Frees an upload that has succeeded, and enters IDLE. */
void dfs_files_phase_end_upload(struct files_upload *upload);

/* Ends the upload, if there is one, without success. The caller enters IDLE. What a stream had dropped from the stage
 * is lost. */
void dfs_files_phase_abort_upload(struct files_dirty *dirty);

/* The error for bytes that the stage could not keep. */
enum dfs_status dfs_files_lack_of(const struct files_dirty *dirty);

#endif
