/*
 * writeback.h - the state machine of a dirty file (dirty.h): uploads its changes when policy.h wants that.
 */
#ifndef DFS_CORE_FILES_COMMIT_WRITEBACK_H
#define DFS_CORE_FILES_COMMIT_WRITEBACK_H

#include "core/files/commit/policy.h"
#include "core/files/state/mode.h"

/* Commits at least the changes up to this one, and then calls request->go. `is_sync`: to stable storage. */
void dfs_files_commit(struct files_dirty *dirty, struct files_request *request, uint64_t change, bool is_sync);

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

/* Whether the request may make a change of this kind. Otherwise request->go is called when the upload has ended. */
bool dfs_files_writeback_admits(struct files_dirty *dirty, struct files_request *request, enum files_edits_kind kind);

#endif
