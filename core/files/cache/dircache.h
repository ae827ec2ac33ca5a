/*
 * dircache.h - which names a mount may answer from its nodes: those that it has learned under a directory's lease.
 *
 * Each lease has a tag, which the nodes in the directory carry. Dropping the tag invalidates all of them at once.
 * The recall of a single name takes the tag only from that node (exclusions.h).
 */
#ifndef DFS_CORE_FILES_CACHE_DIRCACHE_H
#define DFS_CORE_FILES_CACHE_DIRCACHE_H

#include "core/files/state/request.h"

/* A change that was given up after a timeout may still take effect, unnoticed by its own session. */
#define FILES_CACHED_MAX_NS (60 * DFS_SECONDS)

/* How much longer the node's name, version and attributes are known to be current; 0: they are not. */
dfs_duration_ns dfs_files_dircache_left(const struct dfs_files *files, const struct files_node *node);

/* The same for the directory's lease. */
dfs_duration_ns dfs_files_lease_left(const struct dfs_files *files, const struct files_node *folder);
/* Every name in the directory has a node. */
bool dfs_files_dircache_is_complete(const struct dfs_files *files, const struct files_node *folder);
void dfs_files_dircache_set_complete(const struct dfs_files *files, struct files_node *folder);
/* The directory is known not to have this name. */
bool dfs_files_dircache_lacks(const struct dfs_files *files, const struct files_name *name);

/* Takes the lease in the reply to a request. Returns the tag for the names in that reply; 0: they are not cacheable. */
uint64_t dfs_files_dircache_accept(const struct files_request *request, struct files_node *folder,
                                   const struct dfs_w_lease *lease);

/* `asked_at`: when the request was sent whose reply has shown the node. */
void dfs_files_dircache_tag(const struct dfs_files *files, struct files_node *node, uint64_t tag, dfs_time_ns asked_at);

/* Whether the lease covers all names in the reply to a request of that time, and the directory's times. */
bool dfs_files_dircache_covers_all(const struct dfs_files *files, const struct files_node *folder,
                                   dfs_time_ns asked_at);

/* Bracket this machine's own change of a name, which recalls nothing. NULL is fine. `is_known`: so is its outcome. */
void dfs_files_dircache_begin_change(struct files_node *folder);
void dfs_files_dircache_end_change(struct dfs_files *files, struct files_node *folder, bool is_known);

void dfs_files_dircache_drop(struct files_node *folder);
void dfs_files_dircache_recall(struct dfs_files *files, const struct dfs_m_recall *recall);

#endif
