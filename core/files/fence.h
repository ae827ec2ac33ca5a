/*
 * fence.h - what follows when the session has ended unexpectedly.
 *
 * Locks also guard other files, so a lost lock fences its file and those who relied on it: their uncommitted writes are
 * dropped, and their changes are refused until the file's handles are closed. New files that were never committed are
 * lost, and everything else continues in a new session.
 *
 * In the posix mode, the new session inherits the locks that nobody else wanted. A lost one fences the locker,
 * any process of its user that has the file open, and their descendants. Where processes cannot be told apart, and in
 * the private mode, it fences the user. An exclusive lock or reservation fences all users; in the posix mode only if it
 * was root's.
 */
#ifndef DFS_CORE_FILES_FENCE_H
#define DFS_CORE_FILES_FENCE_H

#include "core/files/files_internal.h"

/* Does nothing unless the session is marked as lost. */
void dfs_files_fence_advance(struct dfs_files *files);

#endif
