/*
 * directory.h - removes and moves directories, and sets attributes. Each function appends to the caller's group.
 */
#ifndef DFS_CORE_META_TREE_DIRECTORY_H
#define DFS_CORE_META_TREE_DIRECTORY_H

#include "core/meta/persist/folders.h"
#include "core/meta/tree/item.h"

/* The directory becomes implied. An empty one is not shown any more, but keeps the paths of its removed versions.
 * With journal format 7, it goes to the trash itself. */
void meta_folder_unmake(struct dfs_meta *meta, const struct meta_folder *folder, bool skips_trash);

/* A directory leaves the trash: it becomes explicit again, or can no longer be restored. The latter may free it. */
void meta_folder_revive(struct dfs_meta *meta, const struct meta_folder *folder);
void meta_folder_purge(struct dfs_meta *meta, const struct meta_folder *folder);

/* Whether a file has taken the name of this removed directory, or of one above it. Appends nothing. */
bool meta_folder_would_hide(const struct meta_namespace *ns, const struct meta_folder *folder);

/* Moves a directory to `spot`, whose path is `to_path`. If a directory there has only removed versions, it is renamed,
 * and its name grows by at most META_ASIDE_BYTES. */
void meta_folder_place(struct dfs_meta *meta, const struct meta_folder *folder, struct meta_spot spot,
                       struct dfs_text to_path);
#define META_ASIDE_BYTES 31

/* meta_spot_make for a new name. A removed directory with other ACLs than a new one is renamed likewise, because its
 * ACLs must neither apply to the new name nor cease to protect its trash. */
struct meta_spot meta_spot_make_for_new(struct dfs_meta *meta, struct dfs_text path);

/* The same for a directory with these attributes. Another user's removed directory there is renamed too, because the
 * new owner would otherwise get access to the files that are restored. */
struct meta_spot meta_spot_make_for_folder(struct dfs_meta *meta, struct dfs_text path,
                                           const struct meta_attributes *made);

/* The same for an object, whose new parents get their attributes by the rules of object.h. */
struct meta_spot meta_spot_make_for_object(struct dfs_meta *meta, struct dfs_text path);

/* Gives a directory a temporary name, so that another one can take its place without replacing it. */
void meta_folder_step_aside(struct dfs_meta *meta, const struct meta_folder *folder);

/* A directory or file gets these attributes, and a new ctime. */
void meta_attributes_append(struct dfs_meta *meta, const struct meta_found *found,
                            const struct meta_attributes *attributes);

#endif
