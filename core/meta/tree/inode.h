/*
 * inode.h - all changes of the names and the content of files.
 *
 * An inode is known by its entry, and represented by its newest version. It has any number of names; without one, it
 * lives in the trash for as long as that keeps it or a session pins it. Only this layer appends FILE_2, PLACE_2 and
 * TRASHED, assigns entries, and knows how hard links are stored (links.h).
 *
 * These rules hold, and the simulator checks them:
 *
 *   1. An operation on a name changes no inode's content. Reviving another inode's version changes only that name.
 *   2. An open inode keeps its entry. It stays readable when it loses names, whatever other names it has (clone.h).
 *   3. A version keeps its attributes and properties on its way through the trash.
 *   4. No sequence of an account's requests makes content readable to it that was not (exposure.h).
 *
 * Each function appends records and applies them. It asserts that the request has declared the path, so scope and
 * leases were dealt with. The last group that it begins stays open for the request's outcome.
 */
#ifndef DFS_CORE_META_TREE_INODE_H
#define DFS_CORE_META_TREE_INODE_H

#include "core/meta/access/request.h"
#include "core/meta/journal/record.h"
#include "core/meta/tree/item.h"

/* Why a version stops being current. */
enum meta_ends {
    META_ENDS_REMOVED,
    META_ENDS_REPLACED,
    META_ENDS_EDITED /* it is hidden, and expires as soon as no session needs it */
};

/* Iterates over the names of an inode; begin with *cursor NULL. Returns NULL past the end. */
const struct meta_path *meta_inode_next_name(const struct meta_namespace *ns, const struct meta_version *inode,
                                             const struct meta_version **cursor);
/* 0: the version is in the trash. */
uint32_t meta_inode_names(const struct meta_namespace *ns, const struct meta_version *inode);

/* The generation of a version that replaces this one. Readers of an empty file have no content to keep. */
uint32_t meta_generation_after(const struct meta_version *version);

/* Content ------------------------------------------------------------------------------------------------ */

/* `content` describes a new version, whose BLOCKS, RUNS and PAGE records were just appended. These functions fill in
 * its place, its numbers and its entry. */

/* The content of a symbolic link, FIFO, socket or reservation, for the caller to complete. */
struct meta_r_file_2 meta_content_without_blocks(const struct dfs_meta *meta, const struct dfs_id *file,
                                                 const struct dfs_w_attributes *attributes);

/* Creates an inode with the name `path`, which any file there loses, and the missing directories above it.
 * content->entry: one that the session owns, or 0. */
void meta_inode_create(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path,
                       struct meta_r_file_2 *content);

/* The same in two steps, for content with blocks, runs or pages. Stage those in between: the journal holds the staged
 * content of only one version, and replacing a file with several names makes another. Pass the result on.
 * `is_object`: new parents get their attributes by the rules of object.h. */
struct dfs_id meta_inode_prepare_create(struct dfs_meta *meta, struct dfs_text path);
void meta_inode_finish_create(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path,
                              struct meta_r_file_2 *content, const struct dfs_id *clone, bool is_object);

/* Creates an inode without names, whose version is hidden in the trash of `path`. */
void meta_inode_create_unnamed(struct dfs_meta *meta, struct dfs_text path, struct meta_r_file_2 *content);

/* Call this before the records of new content for the file at `path`. The present version will go to the trash of that
 * path. Sessions that may read only another name can then go on reading it, whatever becomes of the links. Beyond the
 * first 16 names, that holds only while the links exist. */
void meta_inode_keep_readable(struct dfs_meta *meta, struct dfs_text path);

/* The time that the first commit of this file gives its directory; 0: none. Programs that cache a listing until that
 * time changes would otherwise miss the name. A time that a program has set since the creation stays. */
uint64_t meta_inode_shows_at(const struct dfs_meta *meta, const struct meta_version *inode);

/* Gives a regular file new content under all its names. The previous version goes to the trash of `path`, which is
 * one of them. */
void meta_inode_set_content(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path,
                            struct meta_r_file_2 *content, enum meta_ends ends);

/* Adds a version that no name leads to: a spill, or new content for an inode without names. */
void meta_inode_add_hidden(struct dfs_meta *meta, const struct meta_version *inode, struct meta_r_file_2 *content);

/* Whether reviving this version gives the inode at `path` its earlier content, under all its names. */
bool meta_inode_reverts(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *version,
                        struct dfs_text path);

/* Makes a version in the trash of `path` current there, and returns its new number. Unless that reverts the inode
 * there, it only takes over the name. The last version of a removed inode keeps its entry, so open files continue; any
 * other one becomes a new inode. */
uint64_t meta_inode_revive(struct dfs_meta *meta, const struct meta_request *request,
                           const struct meta_version *version, struct dfs_text path);

/* Names -------------------------------------------------------------------------------------------------- */

/* Each of these gives the inode a new version number, which is the namespace's `sequence` afterward. */

/* Adds the name `to_path`, which another file there loses, to the file at `path`. `id`: an unused file ID. */
void meta_name_add(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path,
                   struct dfs_text to_path, const struct dfs_id *id);

/* Gives an inode without names, whose version is hidden, the name `to_path`, which is free. `id`: as above. */
void meta_name_add_first(struct dfs_meta *meta, const struct meta_request *request, const struct meta_version *inode,
                         struct dfs_text to_path, const struct dfs_id *id);

/* The file at `path` loses this name, and the trash of `path` keeps its content. */
void meta_name_drop(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path);

/* Renames the file at `path`. Another file at `to_path` loses that name. */
void meta_name_move(struct dfs_meta *meta, const struct meta_request *request, struct dfs_text path,
                    struct dfs_text to_path);

/* Exchanges two different files or directories, which are at these paths. */
void meta_name_exchange(struct dfs_meta *meta, const struct meta_request *request, const struct dfs_text paths[2],
                        const struct meta_found found[2]);

/* Without a request -------------------------------------------------------------------------------------- */

/* Removes a reserved file, which nobody but its holders has seen. Part of the caller's group. */
void meta_reservation_drop(struct dfs_meta *meta, struct meta_version *reserved);

/* A version in the trash is no longer listed, and expires as soon as no session needs it. */
void meta_version_hide(struct dfs_meta *meta, const struct meta_version *version);

#endif
