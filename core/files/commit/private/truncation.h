/*
 * truncation.h - tells the metadata server of a truncation that is not committed yet.
 *
 * Its commit replaces the file, and would erase what other hosts have appended or written under a lock meanwhile. So
 * the server commits an announced truncation before such a change. No call waits for the announcement.
 */
#ifndef DFS_CORE_FILES_COMMIT_PRIVATE_TRUNCATION_H
#define DFS_CORE_FILES_COMMIT_PRIVATE_TRUNCATION_H

#include "core/files/dirty/dirty.h"

/* Announces the file's truncation if it has one, again after a failover. Not while its commit is wanted. */
void dfs_files_truncation_announce(struct files_dirty *dirty);

/* The truncation was committed by this host, or has been discarded. */
void dfs_files_truncation_end(struct files_dirty *dirty, bool is_committed);

#endif
