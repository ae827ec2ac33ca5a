/*
 * write_lease.h - write leases let a mount change a directory first and tell the server later (write-behind).
 *
 * A lease is a reservation on the directory's entry. Changes by others recall it in recall.c; this module does so for
 * reads.
 */
#ifndef DFS_CORE_META_SESSIONS_WRITE_LEASE_H
#define DFS_CORE_META_SESSIONS_WRITE_LEASE_H

#include "core/meta/access/request.h"
#include "core/meta/state/sessions.h"

/* Recalls the write leases of other sessions that a resolved target depends on. Returns when to try again (mono); 0:
 * the request need not wait.
 * `is_patient`: it waits even if the holder is silent. */
dfs_time_ns meta_recall_for_read(struct dfs_meta *meta, uint64_t session, const struct meta_target *target,
                                 bool is_patient);

/* The same for a whole tree. It waits for silent holders too, because the snapshot must say what it may lack. */
dfs_time_ns meta_recall_for_snapshot(struct dfs_meta *meta, struct dfs_text path);

/* The same for all write leases of an account's mounts. */
dfs_time_ns meta_recall_for_account(struct dfs_meta *meta, struct dfs_text account);

/* The next directory on which the session has a write lease, or NULL. `*after` begins as 0, and becomes its entry. */
const struct meta_folder *meta_write_lease_next(const struct dfs_meta *meta, uint64_t session, uint64_t *after);

/* Whether the session may give this inode number to something new. 0 leaves the choice to the server. */
bool meta_entry_is_free(const struct dfs_meta *meta, uint64_t session, uint64_t entry);
#define META_ENTRY_NOT_FREE "invalid request: the inode number is in use, or does not belong to this session"

/* Appends the lease, as part of the caller's group. */
void meta_write_lease_append(struct dfs_meta *meta, uint64_t session, uint64_t folder);

#endif
