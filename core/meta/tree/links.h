/*
 * links.h - how inodes are stored. For this layer only; others use inode.h.
 *
 * The current version lies at one of the inode's names, and aliases (state/namespace.h) at the others. Before a change
 * by path, the version swaps places with that path's alias. The change can then treat it like any file, and what it
 * replaces goes to the trash of the path that was used.
 *
 * Aliases thus belong to no particular name. The highest of their version numbers tells when the inode last got one.
 */
#ifndef DFS_CORE_META_TREE_LINKS_H
#define DFS_CORE_META_TREE_LINKS_H

#include "core/meta/persist/folders.h"
#include "core/meta/tree/inode.h"

/* Whether the request has declared that it changes what is at this path. */
static inline bool meta_request_changes(const struct meta_request *request, struct dfs_text path)
{
    const struct meta_target *target = meta_request_target(request, path);

    return request->intent.appends == META_APPENDS_ALWAYS && target != NULL && target->changes;
}

/* Appends a group, if one is needed: the current version lies at `path`, which is one of its names. */
void meta_name_prefer(struct dfs_meta *meta, const struct meta_version *version, struct dfs_text path);

/* Appends: the current version loses the name `path`, and goes to its trash. If it has other names, it stays, and the
 * trash gets a clone that shares its blocks; that begins a new group. */
void meta_name_remove(struct dfs_meta *meta, struct meta_version *version, struct dfs_text path, enum meta_ends ends);

/* The same in two steps, between which the caller may stage content of its own. The first makes the clone, if one is
 * needed, and returns its ID for the second. */
struct dfs_id meta_name_prepare_removal(struct dfs_meta *meta, const struct meta_version *version,
                                        struct dfs_text path);
void meta_name_finish_removal(struct dfs_meta *meta, struct meta_version *version, struct dfs_text path,
                              enum meta_ends ends, const struct dfs_id *clone);

/* Appends: the current version lies at the place of `other`, which may be itself, with this number and a new ctime. */
void meta_name_take(struct dfs_meta *meta, const struct meta_version *version, const struct meta_version *other,
                    uint64_t number);

/* Appends, if the inode has aliases: it has got a name with this version number. */
void meta_aliases_renumber(struct dfs_meta *meta, const struct meta_version *inode, uint64_t number);

/* Appends: the current version goes to the trash of its path. A reservation ends, and its version is hidden. */
void meta_version_discard(struct dfs_meta *meta, struct meta_version *version, enum meta_ends ends);

/* Appends: the version is current at `spot` under a new number, which is returned. Generation 0 keeps its own. */
uint64_t meta_version_show(struct dfs_meta *meta, const struct meta_version *version, const struct meta_spot *spot,
                           uint64_t entry, uint32_t generation);

#endif
