/*
 * by_path.h - the commits that cannot name their file by its entry.
 *
 * A mount never needs them. libdfs commits by path if the file is new, if it keeps losing its session, or
 * if the file has no name left that the account may write. The path is the one by which the file was last opened.
 *
 * Only a file that its program has truncated to zero bytes replaces what is at the path, and changes no other name of
 * an unrelated file. Other writes at an offset create the deleted file again, and fail if another one has its path.
 * Appends go to whatever file is at the path, or else begin a new one, so no byte is stored twice. A file that is made
 * this way keeps the mode and the owner of the open one.
 */
#ifndef DFS_CORE_FILES_DIRTY_BY_PATH_H
#define DFS_CORE_FILES_DIRTY_BY_PATH_H

#include "core/files/dirty/dirty.h"
#include "core/files/dirty/plan.h"

/* Whether the next upload names the file by its entry, in the session. */
bool dfs_files_by_entry(const struct files_dirty *dirty);

/* Whether libdfs commits these edits as the whole content, instead of applying them to the newest version. */
bool dfs_files_commits_whole(const struct files_dirty *dirty, const struct files_edits *edits);

/* Whether the node has changes that will be committed to its path, whatever is there now. `node` may be NULL. */
bool dfs_files_by_path_claims_name(const struct files_node *node);

/* An upload or a lookup by entry has ended with `status`. Returns whether the commit goes by path from now on. */
bool dfs_files_by_path_takes_over(struct files_dirty *dirty, enum dfs_status status);

/* An upload of this kind has gone to a file without a name, so the commit goes by path from now on. */
void dfs_files_by_path_fall_back(struct files_dirty *dirty, enum dfs_edit kind);

void dfs_files_by_path_forget_lookup(struct files_dirty *dirty); /* an attempt has ended */
void dfs_files_by_path_end(struct files_dirty *dirty);           /* the commit has succeeded or failed */

/* Whether the commit must first look at what is at its path. */
bool dfs_files_by_path_must_look(const struct files_dirty *dirty);

/* Whether libdfs has written at offsets without replacing the file, so that it must keep others' changes or fail. */
bool dfs_files_by_path_edits_ranges(const struct files_dirty *dirty);

/* That lookup has found this entry; 0: nothing. Changes that apply to what was found must have been rebased on it.
 * false: the commit would erase another file, and must fail. */
bool dfs_files_by_path_found(struct files_dirty *dirty, uint64_t entry);

/* Adapts the plan: the server cannot move appended blocks, and no session has told the cluster's block size. */
void dfs_files_by_path_plan(const struct files_dirty *dirty, struct files_plan_input *input);

/* Whether an upload that reused blocks can succeed in another way after `status`, which is then arranged. */
bool dfs_files_by_path_may_retry(struct dfs_files *files, enum dfs_status status);

/* An upload has lost a race with `status`. Returns whether another try is worthwhile. */
bool dfs_files_by_path_may_race(struct files_dirty *dirty, enum dfs_status status);

/* Fills in the directory and the precondition for an upload of these edits. */
void dfs_files_by_path_address(const struct files_node *node, const struct files_edits *edits,
                               struct dfs_client_put *put);

#endif
