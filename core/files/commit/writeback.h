/*
 * writeback.h - the state machine of a dirty file (dirty.h): uploads its changes when policy.h wants that.
 */
#ifndef DFS_CORE_FILES_COMMIT_WRITEBACK_H
#define DFS_CORE_FILES_COMMIT_WRITEBACK_H

#include "core/files/commit/policy.h"
#include "core/files/state/mode.h"

/* Commits at least the changes up to this one, and then calls request->go. `is_sync`: to stable storage. */
void dfs_files_commit(struct files_dirty *dirty, struct files_request *request, uint64_t change, bool is_sync);

/* Call this before the bytes from..to are changed. A truncation changes all up to UINT64_MAX. */
void dfs_files_writeback_before_change(struct files_dirty *dirty, uint64_t from, uint64_t to);

/* Drops the uncommitted changes. The handles that made them get `status` at their next write, fsync or close. */
void dfs_files_writeback_discard(struct files_dirty *dirty, enum dfs_status status, const char *words);

/* The handle's program was told that its writes failed, so no later commit may store them. Other programs' appends
 * stay. Any other changes cannot be told apart, and are discarded. */
void dfs_files_writeback_retract(struct files_handle *handle);

/* For an upload that another module runs. `why` names the path of the gate. */
void dfs_files_writeback_enter(struct files_dirty *dirty, enum files_dirty_phase next, const char *why);

/* Does what is to be done next, and frees the dirty file if nobody needs it any more. */
void dfs_files_writeback_advance(struct files_dirty *dirty);

/* Frees the dirty file without committing it: the machine ends, its requests are gone, and nothing runs in its
 * stage. */
void dfs_files_writeback_drop(struct files_dirty *dirty);

static inline bool dfs_files_writes_through(const struct dfs_files *files, const struct files_node *node)
{
    return dfs_files_has_kernel(files) && !files->config.has_writeback_cache && dfs_files_node_has_twin(node);
}

/* Whether a creation or truncation is committed before its call returns. Until then, it would hide a twin's writes. */
static inline bool dfs_files_commits_at_once(const struct dfs_files *files, const struct files_node *node)
{
    return dfs_files_mode_shows_at_once(files, node) || dfs_files_writes_through(files, node);
}

/* Call this before a change that leaves a hole from the end of the file to `to`. A stream would send it as zeros. */
void dfs_files_writeback_before_hole(struct files_dirty *dirty, uint64_t to);

/* Whether the request may make a change of this kind. Otherwise request->go is called when the upload has ended. */
bool dfs_files_writeback_admits(struct files_dirty *dirty, struct files_request *request, enum files_edits_kind kind);

/* The explanation of NO_SPACE or QUOTA_EXCEEDED from the cluster, for a writer. */
const char *dfs_files_refusal_words(enum dfs_status refusal);

#endif
