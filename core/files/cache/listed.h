/*
 * listed.h - lets the kernel cache the names of files for a moment after a listing, so that a stat needs no lookup.
 *
 * The directory's lease covers these names, so a recall waits until they have expired. So does this mount's own
 * change, which other hosts can see before the kernel does. After such a wait, listings cache no names for a while.
 */
#ifndef DFS_CORE_FILES_CACHE_LISTED_H
#define DFS_CORE_FILES_CACHE_LISTED_H

#include "core/files/state/request.h"

void dfs_files_listed_init(struct dfs_files *files);
/* The previous process of this mount may just have answered a listing. */
void dfs_files_listed_inherit(struct dfs_files *files);

/* A listing is about to show this node, which is no directory. Returns how long the kernel may cache its name, or 0. */
dfs_duration_ns dfs_files_listed_grant(struct dfs_files *files, struct files_node *node, dfs_duration_ns leased_ns);

/* Listings cache no names for at least so long, because changes are expected that would wait for them. */
void dfs_files_listed_pause(struct dfs_files *files, dfs_duration_ns pause_ns);

/* Whether the kernel has no such name any more. Otherwise request->go is called when they have expired. */
bool dfs_files_listed_have_expired(struct files_request *request);

#endif
