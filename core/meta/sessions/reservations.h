/*
 * reservations.h - removes reserved files that no session holds any more.
 *
 * One session can hold more reservations than the journal can take at once. Removals therefore stop while the journal
 * is busy. What is left is abandoned: a scan of all versions removes it, and so does any request that it obstructs.
 */
#ifndef DFS_CORE_META_SESSIONS_RESERVATIONS_H
#define DFS_CORE_META_SESSIONS_RESERVATIONS_H

#include "core/meta/sessions/session.h"

/* Appends: the session no longer holds this reservation. The file is removed if no other session does. */
void meta_reservation_leave(struct dfs_meta *meta, const struct meta_hold *hold);

/* Appends the removal of a reserved file if no session holds its reservation. */
void meta_reservation_settle(struct dfs_meta *meta, uint64_t entry);

/* The same for any number of entries. Those that the journal cannot take now are left to the scan. */
void meta_reservations_settle(struct dfs_meta *meta, const uint64_t *entries, uint32_t count);

/* Leaves the reservations that were made before this time and that nobody has open. It may stop early. */
void meta_reservations_sweep(struct dfs_meta *meta, const struct meta_session *session, dfs_time_ns before);

/* Starts a scan for abandoned reservations, or extends the running one to a full pass. */
void meta_reservations_scan(struct dfs_meta *meta);

#endif
