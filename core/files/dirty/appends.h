/*
 * appends.h - which handle made each uncommitted append, so that one program's failure spares the others.
 */
#ifndef DFS_CORE_FILES_DIRTY_APPENDS_H
#define DFS_CORE_FILES_DIRTY_APPENDS_H

#include "core/files/dirty/dirty.h"

/* The handle has appended so many bytes. */
void dfs_files_appends_add(struct files_dirty *dirty, uint64_t handle, uint64_t bytes);

/* An upload has ended. Forgets the appends that can no longer be taken back. */
void dfs_files_appends_trim(struct files_dirty *dirty);

/* Takes back the uncommitted appends of this handle. The file must have no other kind of change, and no upload. */
void dfs_files_appends_retract(struct files_dirty *dirty, uint64_t handle);

#endif
