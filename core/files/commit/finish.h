/*
 * finish.h - sends FINISH for a file whose writer is done, unless a commit has removed its mark (state/unfinished.h).
 */
#ifndef DFS_CORE_FILES_COMMIT_FINISH_H
#define DFS_CORE_FILES_COMMIT_FINISH_H

#include "core/files/state/request.h"

/* Returns whether S3 can show what this close or sync has stored. Otherwise request->go is called when it can, or when
 * the server has failed to respond. The mount then keeps trying. */
bool dfs_files_finish_admits(struct files_request *request);

/* Call this whenever a dirty file or the session may have changed. */
void dfs_files_finish_advance(struct dfs_files *files);

void dfs_files_finish_close(struct dfs_files *files); /* after the last handle */

#endif
