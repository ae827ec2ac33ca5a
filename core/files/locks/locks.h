/*
 * locks.h - flock and fcntl locks.
 *
 * This module arbitrates between the owners on this host. The metadata server grants the mount a set of ranges on each
 * file that covers all of theirs. The mount keeps unlocked ranges for a second, unless another host wants them.
 *
 * Locking refreshes the file, and unlocking commits it.
 */
#ifndef DFS_CORE_FILES_LOCKS_LOCKS_H
#define DFS_CORE_FILES_LOCKS_LOCKS_H

#include "core/base/gate.h"
#include "core/files/state/request.h"

void dfs_files_locks_init(struct dfs_files *files);
/* Forgets the locks that are not inherited and ends the waits, because the session has ended. */
void dfs_files_locks_forget(struct dfs_files *files);
void dfs_files_locks_close(struct dfs_files *files);

/* LOCK and TEST_LOCK. */
void dfs_files_on_lock(struct dfs_files *files, uint64_t id, uint32_t code, const struct dfs_files_lock *wanted);

/* Drops the owner's POSIX locks on the file of request->handle, and then calls request->go. */
void dfs_files_unlock_owner(struct files_request *request, uint64_t owner);
/* Drops the locks that were taken through this handle, in the background. */
void dfs_files_unlock_handle(struct dfs_files *files, struct files_handle *handle);

void dfs_files_locks_recall(struct dfs_files *files, uint64_t entry);

/* Whether the request is a blocking LOCK that only waits for its range. */
bool dfs_files_is_lock_wait(const struct files_request *request);

/* Works off files->due_locks. */
void dfs_files_locks_advance(struct dfs_files *files);

/* What the loss of such a lock fences (fence.h). */
struct files_fence dfs_files_fence_of(const struct dfs_files *files, uint64_t entry, uint32_t uid, bool is_exclusive);

/* Adds that for each lock that programs hold on this file. `is_open`: it has handles. */
void dfs_files_locks_fences(const struct dfs_files *files, uint64_t entry, bool is_open, struct files_fences *fences);

/* The heir of the lost session has the locks on this file, so dfs_files_locks_forget spares them. */
void dfs_files_locks_inherit(struct dfs_files *files, uint64_t entry);
bool dfs_files_locks_are_inherited(const struct dfs_files *files, uint64_t entry);

/* Whether a program may have released a lock that was already lost. */
bool dfs_files_locks_lost_unlock(const struct dfs_files *files);

extern const struct dfs_gate dfs_files_lock_gate;

#endif
