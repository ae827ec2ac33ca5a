/*
 * recall.h - directory leases are granted with lookups, and recalled before anybody else changes the directory.
 *
 * A holder that has listed many names has a large lease, and loses only the name that changes. That costs the changer a
 * round trip for each name, so other leases lose only a few files in that way. Beyond that they are recalled
 * whole, and are not granted again while the directory is busy.
 */
#ifndef DFS_CORE_META_SESSIONS_RECALL_H
#define DFS_CORE_META_SESSIONS_RECALL_H

#include "core/meta/sessions/session.h"

/* Grants or extends a lease. The ID is 0 without a mount's session, or while the directory is contended. */
struct dfs_w_lease meta_lease_grant(struct dfs_meta *meta, struct meta_session *session,
                                    const struct meta_folder *folder);

/* The same with a listing of so many names, for a mount that understands recalls of single names. */
struct dfs_w_lease meta_lease_grant_listed(struct dfs_meta *meta, struct meta_session *session,
                                           const struct meta_folder *folder, uint32_t names);

/* The holder returns its lease, or one name. An outdated ID is ignored. */
void meta_lease_return(struct dfs_meta *meta, const struct dfs_m_lease_return *returned);

/* Before `session` (0: none) changes what is at one or two paths (empty: none): recalls the leases of other sessions,
 * and ends lapsed sessions whose reservations are in the way. Returns when to try again (mono); 0: it need not wait. */
dfs_time_ns meta_recall_for_change(struct dfs_meta *meta, uint64_t session, struct dfs_text path,
                                   struct dfs_text to_path);

/* Call this when a session moves a directory to another parent. Its kernel keeps the cached name across the move,
 * although the session may have no lease on the new parent, so others must wait before they change that name. */
void meta_lease_note_move(struct dfs_meta *meta, uint64_t session, const struct meta_folder *folder);

/* Ends the lapsed sessions, other than `changer`, that reserve this path, or all that is left in the directory at
 * it. false: the journal is busy, and the directory may still contain abandoned reservations. */
bool meta_reservations_reclaim(struct dfs_meta *meta, struct dfs_text path, uint64_t changer);

/* Recalls the directory's write lease, unless `session` has it. Returns when to try again; 0: nobody else has it. */
dfs_time_ns meta_write_lease_recall(struct dfs_meta *meta, uint64_t folder, uint64_t session);
/* The same, but a reader does not wait for a holder that has been silent for as long as a lease lasts. It sees what
 * is stored then. */
dfs_time_ns meta_write_lease_recall_for_read(struct dfs_meta *meta, uint64_t folder, uint64_t session);
/* Its holder has stopped caching the directory, but its kernel may still have the names of subdirectories. */
void meta_lease_note_return(struct dfs_meta *meta, uint64_t folder);
/* Whether another session may be caching the directory. */
bool meta_lease_is_shared(const struct dfs_meta *meta, uint64_t folder, uint64_t session);

/* Removes a lease that its holder no longer uses. */
void meta_lease_drop(struct dfs_meta *meta, struct meta_lease *lease);

#endif
