/*
 * front_end.h - all that differs between a mount and libdfs. Each predicate is true in a mount.
 */
#ifndef DFS_CORE_FILES_STATE_FRONT_END_H
#define DFS_CORE_FILES_STATE_FRONT_END_H

#include "core/files/files_internal.h"

/* Whether the caller caches pages and inodes, splits appends, and uses arbitrary bytes in names. */
static inline bool dfs_files_has_kernel(const struct dfs_files *files)
{
    return files->config.is_mount;
}

/* Whether the machine runs between commands, so that it can commit by a timer, spill and compact on its own. */
static inline bool dfs_files_runs_always(const struct dfs_files *files)
{
    return files->config.is_mount;
}

/* Whether the session holds leases, locks and reservations. Otherwise it only pins versions. */
static inline bool dfs_files_holds_leases(const struct dfs_files *files)
{
    return files->config.is_mount;
}

/* Whether every request names its file by entry. Otherwise see dirty/by_path.h. */
static inline bool dfs_files_names_entries(const struct dfs_files *files)
{
    return files->config.is_mount;
}

/* Whether a node follows other hosts' edits, and its own are merged with them. Otherwise a node is one version. */
static inline bool dfs_files_merges_edits(const struct dfs_files *files)
{
    return files->config.is_mount;
}

#endif
