/*
 * retry.h - the ways in which a commit can succeed after the server has refused it. All strategies use them.
 */
#ifndef DFS_CORE_FILES_COMMIT_RETRY_H
#define DFS_CORE_FILES_COMMIT_RETRY_H

#include "core/files/dirty/upload.h"

/* Both return whether there is such a way, which is then arranged for the next attempt. */
bool dfs_files_retry(const struct files_upload *upload, enum dfs_status status);
bool dfs_files_retry_conflict(const struct files_upload *upload); /* with another host's commit */

#endif
