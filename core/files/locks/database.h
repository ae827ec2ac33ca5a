/*
 * database.h - the files that the locks on an SQLite WAL index guard (core/wire/wal_index.h).
 *
 * SQLite opens the database and its log before it locks the index, and closes them after it has unlocked it. It never
 * locks the log. So the first lock of a host must show it the current content of both, and the last unlock must commit
 * them, or the next host would replay an incomplete log.
 */
#ifndef DFS_CORE_FILES_LOCKS_DATABASE_H
#define DFS_CORE_FILES_LOCKS_DATABASE_H

#include "core/files/dirty/dirty.h"

bool dfs_files_is_wal_index(const struct files_node *node);

/* A dirty file that `index` guards, with uncommitted changes from before `commit_to`; or NULL. */
struct files_dirty *dfs_files_database_uncommitted(const struct dfs_files *files, const struct files_node *index,
                                                   uint64_t commit_to);

/* Brings the open files that request->node guards up to date, also in the kernel, and then calls request->go. */
void dfs_files_database_refresh(struct files_request *request);

#endif
