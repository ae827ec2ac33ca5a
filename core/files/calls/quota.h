/*
 * quota.h - fails a write that a quota will refuse, because programs often ignore the result of close.
 *
 * The replies to a creation and to a commit tell how large the file may become. If there are quotas, a write asks the
 * metadata server when that figure is old, when any quota has refused this mount since, or when this mount may have
 * used up the room. An overwrite counts only for the account's quota, with its bytes and the version that it leaves in
 * the trash. Other hosts can still use up the room before the commit, which may then exceed the quota a little.
 */
#ifndef DFS_CORE_FILES_CALLS_QUOTA_H
#define DFS_CORE_FILES_CALLS_QUOTA_H

#include "core/files/dirty/dirty.h"

/* Whether a write that ends at this offset needs a check. */
bool dfs_files_quota_is_near(const struct files_dirty *dirty, uint64_t end);

/* Checks that write, and calls request->go with QUOTA_EXCEEDED, or with OK, also if the server cannot tell. */
void dfs_files_quota_check(struct files_request *request, const struct files_dirty *dirty, uint64_t end, size_t bytes);

#endif
