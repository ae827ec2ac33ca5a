/*
 * policy.h - when a dirty file is uploaded. These functions change nothing.
 *
 * A file is committed at close, fsync and unlock, and by a timer if it was only appended to, if it grows through a
 * handle that has committed it before, or if the mode says so (state/mode.h). A long new file is
 * streamed while it is written. When the stage runs short, a mount spills into a hidden version, which publishes
 * nothing.
 */
#ifndef DFS_CORE_FILES_COMMIT_POLICY_H
#define DFS_CORE_FILES_COMMIT_POLICY_H

#include "core/files/dirty/dirty.h"

/* Whether the committed version is on stable storage. Other hosts are assumed to store as this one does. */
bool dfs_files_is_durable(const struct dfs_files *files, const struct files_node *node);

/* Whether a waiting request needs stable storage. */
bool dfs_files_policy_wants_sync(const struct files_dirty *dirty);

/* Whether it has changes of content, and all are appends in the stage. */
bool dfs_files_policy_only_appends(const struct files_dirty *dirty);

/* Whether its changes must leave the stage, or are too many for one commit. */
bool dfs_files_policy_is_heavy(const struct files_dirty *dirty);

bool dfs_files_policy_wants_commit(const struct files_dirty *dirty);

/* A commit or a spill. */
bool dfs_files_policy_wants_upload(const struct files_dirty *dirty);

bool dfs_files_policy_spills_for_handover(const struct files_dirty *dirty);

/* Whether a program can still read or link it. */
bool dfs_files_policy_is_reachable(const struct files_dirty *dirty);

/* Whether no program can add to its changes, or needs them. */
bool dfs_files_policy_is_unused(const struct files_dirty *dirty);

/* Whether the timer commits more than its appends. */
bool dfs_files_policy_times_all(const struct files_dirty *dirty);

/* The kind of an upload that sends all changes. */
enum dfs_edit dfs_files_policy_upload_kind(const struct files_dirty *dirty);

/* Whether the timer commits the file's changes, and retries after a failure. */
bool dfs_files_policy_is_timed(const struct files_dirty *dirty);

/* Whether a handover can move the file's changes out of the stage: by an early timed commit, or by a spill that
 * fixes no appends. And whether it is waiting for that. */
bool dfs_files_policy_may_store(const struct files_dirty *dirty);
bool dfs_files_policy_must_store(const struct files_dirty *dirty);

/* Whether it has written bytes, and the cluster or a quota has refused an upload since the last change. A handover
 * then takes them along. */
bool dfs_files_policy_is_refused(const struct files_dirty *dirty);

/* Whether another change of this kind must wait until the running upload has ended. */
bool dfs_files_policy_throttles(const struct files_dirty *dirty, enum files_edits_kind kind);

/* Until when a write waits for the running upload, so that a large file need not pass through the cache disk. 0: it
 * does not wait. */
dfs_time_ns dfs_files_policy_paces_until(const struct files_dirty *dirty);

#endif
