/*
 * thin.h - thins out the versions that in-place overwrites leave, as when a database is opened for each update.
 */
#ifndef DFS_CORE_META_RECLAIM_THIN_H
#define DFS_CORE_META_RECLAIM_THIN_H

#include "core/meta/reclaim/reclaim.h"

/* A file keeps its oldest such version, this many of the newest, and one in each of so many parts of trash_keep. */
#define META_THIN_NEWEST 4
#define META_THIN_PARTS 24

/* `current` has just overwritten a version in place. The journal accepts changes. */
void meta_thin(struct dfs_meta *meta, const struct meta_version *current);

#endif
