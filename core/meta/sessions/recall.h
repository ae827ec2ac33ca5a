/*
 * recall.h - directory leases are granted with lookups, and recalled before anybody else changes the directory.
 */
#ifndef DFS_CORE_META_SESSIONS_RECALL_H
#define DFS_CORE_META_SESSIONS_RECALL_H

#include "core/meta/sessions/session.h"

/* Grants or extends a lease. The ID is 0 without a mount's session, or while the directory is contended. */
struct dfs_w_lease meta_lease_grant(struct dfs_meta *meta, struct meta_session *session,
                                    const struct meta_folder *folder);

/* A change of what is at one or two paths, which the peer may write. */
struct meta_touch {
    uint64_t session; /* that makes it; 0: none */
    struct dfs_text path;
    struct dfs_text to_path; /* empty: none */
};

/* Call this before the change is decided. Recalls the leases of other sessions, and ends lapsed sessions whose
 * reservations are in the way. true: the request was parked or answered, and the handler must return. */
bool meta_touch_must_wait(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, struct meta_touch touch);

/* Call this when a session moves a directory to another parent. Its kernel keeps the cached name across the move,
 * although the session may have no lease on the new parent, so others must wait before they change that name. */
void meta_lease_note_move(struct dfs_meta *meta, uint64_t session, const struct meta_folder *folder);

/* Ends the lapsed sessions, other than `changer`, that reserve this path, or all that is left in the directory at
 * it. false: the journal is busy, and the directory may still contain abandoned reservations. */
bool meta_reservations_reclaim(struct dfs_meta *meta, struct dfs_text path, uint64_t changer);

/* Recalls the directory's write lease, unless `session` has it. Returns when to try again; 0: nobody else has it. */
dfs_time_ns meta_write_lease_recall(struct dfs_meta *meta, uint64_t folder, uint64_t session);
/* Its holder has stopped caching the directory, but its kernel may still have the names of subdirectories. */
void meta_lease_note_return(struct dfs_meta *meta, uint64_t folder);
/* Whether another session may be caching the directory. */
bool meta_lease_is_shared(const struct dfs_meta *meta, uint64_t folder, uint64_t session);

/* Forgets leases that ended long ago. */
void meta_leases_step(struct dfs_meta *meta);

#endif
