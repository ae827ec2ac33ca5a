/*
 * fence.h - what follows when the session has ended unexpectedly.
 *
 * Locks also guard other files, so a lost lock fences its file and its user: their uncommitted writes are dropped, and
 * their changes are refused until the file's handles are closed. An exclusive lock or reservation fences all users; in
 * POSIX mode only if it was root's. New files that were never committed are lost, and everything else continues in a
 * new session.
 */
#ifndef DFS_CORE_FILES_FENCE_H
#define DFS_CORE_FILES_FENCE_H

#include "core/files/files_internal.h"

/* Does nothing unless the session is marked as lost. */
void dfs_files_fence_advance(struct dfs_files *files);

#endif
