/*
 * failure.h - what happens to changes that cannot be committed, and who is told.
 */
#ifndef DFS_CORE_FILES_COMMIT_FAILURE_H
#define DFS_CORE_FILES_COMMIT_FAILURE_H

#include "core/files/dirty/dirty.h"

#define FILES_CACHE_WORDS "cannot store written data in the local cache: the cache is full, or its disk has failed"

/* Whether the cluster or a quota lacks the space. */
bool dfs_files_is_refusal(enum dfs_status status);

/* The explanation of such a status, for a writer. */
const char *dfs_files_refusal_words(enum dfs_status refusal);

/* Fails the requests that wait for the commit. The changes stay, and a later fsync or close tries again. */
void dfs_files_fail(struct files_dirty *dirty, enum dfs_status status, const char *words);

/* Drops the uncommitted changes. The handles that made them get `status` at their next write, fsync or close. */
void dfs_files_discard(struct files_dirty *dirty, enum dfs_status status, const char *words);

/* Discards and logs changes that could not be committed, because no writer is left or they block the stage. */
void dfs_files_give_up(struct files_dirty *dirty);

/* The handle's program was told that its writes failed, so no later commit may store them. Other programs' appends
 * stay. Any other changes cannot be told apart, and are discarded. */
void dfs_files_retract(struct files_handle *handle);

#endif
