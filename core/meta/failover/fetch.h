/*
 * fetch.h - a standby whose own checkpoint is too old, or that has none, fetches one from the server that leads.
 *
 * It asks as a client does for a backup (BACKUP, BACKUP_READ, BACKUP_END), and takes the checkpoint only: the journal after it is in the log.
 * With the stream it uses FETCH instead (donor.h). Then the service
 * of this machine ends with SUPERSEDED, and the program begins anew, with the checkpoint.
 */
#ifndef DFS_CORE_META_FAILOVER_FETCH_H
#define DFS_CORE_META_FAILOVER_FETCH_H

#include "core/meta/server/conn.h"

/* The checkpoint while it arrives. A new standby has no other file yet. */
#define META_FETCHED_NAME "fetched"

void meta_fetch_init(struct dfs_meta *meta);
void meta_fetch_close(struct dfs_meta *meta);

/* Begins to fetch one, or does nothing while that is under way. */
void meta_fetch_want(struct dfs_meta *meta);
bool meta_fetch_is_running(const struct dfs_meta *meta);

/* From the leading server. */
void meta_fetch_on_message(struct dfs_meta *meta, const struct dfs_incoming *in);
void meta_fetch_closed(struct dfs_meta *meta);
void meta_fetch_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done);

/* Returns when it wants to be asked again. */
dfs_time_ns meta_fetch_step(struct dfs_meta *meta);

/* The server's own checkpoint must pause meanwhile, or its cleanup could remove the fetched one. */
bool meta_fetch_is_transferring(const struct dfs_meta *meta);

#endif
