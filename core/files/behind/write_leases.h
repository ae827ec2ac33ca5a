/*
 * write_leases.h - the directories that this mount may change before it tells the server.
 *
 * A lease is released when it is recalled or has not been used for a second, once the queue has nothing left for it.
 * In the posix mode, the new files in it that are still open are published first.
 */
#ifndef DFS_CORE_FILES_BEHIND_WRITE_LEASES_H
#define DFS_CORE_FILES_BEHIND_WRITE_LEASES_H

#include "core/base/gate.h"
#include "core/files/state/request.h"

void dfs_files_write_leases_init(struct dfs_files *files);
/* The session has ended. */
void dfs_files_write_leases_forget(struct dfs_files *files);
void dfs_files_write_leases_close(struct dfs_files *files);

/* Whether a change in the directory may be queued now. */
bool dfs_files_write_lease_is_held(const struct dfs_files *files, const struct files_node *folder);
/* true: the server is being asked, and request->go is called with OK when it has answered. */
bool dfs_files_write_lease_ask(struct files_request *request, struct files_node *folder);
/* For an empty directory whose creation is queued. */
void dfs_files_write_lease_assume(struct dfs_files *files, struct files_node *folder);
/* The newest change in the queue needs it. */
void dfs_files_write_lease_use(struct dfs_files *files, const struct files_node *folder);

void dfs_files_write_lease_recall(struct dfs_files *files, uint64_t entry);
/* Releases those that are recalled or idle. */
void dfs_files_write_leases_advance(struct dfs_files *files);

extern const struct dfs_gate dfs_files_write_lease_gate;

#endif
