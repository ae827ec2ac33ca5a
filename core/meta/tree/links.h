/*
 * links.h - changes of the names of a file that may have several.
 *
 * The current version lies at one of them, and aliases (state/namespace.h) at the others. Before a change by path, the
 * version swaps places with that path's alias. The change can then treat it like any file, and what it replaces goes to
 * the trash of the path that was used. Adding, moving or removing any name gives the file a new version number.
 */
#ifndef DFS_CORE_META_TREE_LINKS_H
#define DFS_CORE_META_TREE_LINKS_H

#include "core/meta/tree/change.h"

/* Appends a group, if one is needed: the current version lies at `path`, which is one of its names. */
void meta_name_prefer(struct dfs_meta *meta, const struct meta_version *version, struct dfs_text path);

/* Appends: the current version loses the name `path`, and goes to its trash. If it has other names, it stays, and the
 * trash gets a clone that shares its blocks; that begins a new group. */
void meta_name_remove(struct dfs_meta *meta, struct meta_version *version, struct dfs_text path, enum meta_ends ends);

/* Begins a group of records, in which a file gets another path. `replaced`, the file that is there, loses it; NULL:
 * there is none. Returns the new number of the version. MOVED is traced when that is synced. */
uint64_t meta_version_move(struct dfs_meta *meta, const struct meta_version *version, struct meta_version *replaced,
                           struct dfs_text path, struct dfs_text to_path);

/* Appends: the current version lies at the place of `other`, which may be itself, with this number and a new ctime. */
void meta_name_take(struct dfs_meta *meta, const struct meta_version *version, const struct meta_version *other,
                    uint64_t number);

#endif
