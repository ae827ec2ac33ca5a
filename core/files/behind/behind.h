/*
 * behind.h - write-behind: decides whether a change is queued or sent, and makes up the reply to a queued one.
 *
 * A change is queued if the cache proves that the server will accept it, and this mount has the write leases that keep
 * it so. The commands handle both kinds of reply alike.
 *
 * Only changes in a burst are queued, so databases and occasional changes wait for the servers as usual.
 */
#ifndef DFS_CORE_FILES_BEHIND_BEHIND_H
#define DFS_CORE_FILES_BEHIND_BEHIND_H

#include "core/files/behind/queue.h"

/* Sets change->is_queued. false: the change cannot be made yet, and request->go is called to retry or fail. */
bool dfs_files_change_route(struct files_request *request, struct files_change *change);

/* Calls `done` with request->call: at once if the change is queued, otherwise with the server's reply. */
void dfs_files_change_start(struct files_request *request, const struct files_change *change,
                            void (*done)(struct files_call *call, const struct dfs_client_result *result));

/* Whether the commit of a file that is being closed can be queued, and queues it. The queue must have room. */
bool dfs_files_close_can_wait(const struct dfs_files *files, const struct files_node *node);
void dfs_files_close_later(struct dfs_files *files, struct files_node *node, const struct files_handle *handle);

/* Call this with each node that this mount has created. Creations are queued only in a directory that is known
 * completely, so the node stays cached for a burst that may follow. */
void dfs_files_burst_keep(struct dfs_files *files, struct files_node *node);

/* Call this at each fsync. */
void dfs_files_burst_end(struct dfs_files *files);

#endif
