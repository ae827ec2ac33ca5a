/*
 * object.h - the rules for requests of the S3 gateway (core/wire/schema/names.h), which has no user IDs and no umask.
 */
#ifndef DFS_CORE_META_TREE_OBJECT_H
#define DFS_CORE_META_TREE_OBJECT_H

#include "core/meta/tree/item.h"
#include "core/wire/xattrs.h"

/* The regular file or the directory at the path. Reserved names, symbolic links, FIFOs and sockets are not found. */
struct meta_found meta_object_find(const struct dfs_meta *meta, struct dfs_text path, enum dfs_kind kind);

/* What replies about objects have in place of the ctime (state/arrival.h). */
uint64_t meta_object_date_ns(const struct dfs_meta *meta, const struct meta_found *found);

/* Owner, mode and ACLs for a new file or directory at this path, whose parents need not exist yet. The modification
 * time is the present one. `replaced`, unless NULL, is the regular file to take them from. The result points into
 * `room`. */
struct meta_attributes meta_object_attributes(const struct dfs_meta *meta, struct dfs_text path, enum dfs_kind kind,
                                              const struct meta_version *replaced, struct dfs_xattrs_text *room);

/* Checks the field `required` of a request. OK, also if it is empty; or NOT_FOUND, with *ret_words. */
enum dfs_status meta_required_check(const struct dfs_meta *meta, struct dfs_text required, const char **ret_words);

/* NOT_A_FOLDER, with *ret_words: the object needs a new directory in the place of a symbolic link, which mounts would
 * then no longer show. */
enum dfs_status meta_object_check_place(const struct dfs_meta *meta, struct dfs_text path, enum dfs_kind kind,
                                        const char **ret_words);

/* As meta_required_check, for `consumed`. BAD_REQUEST: the file has hard links. */
enum dfs_status meta_consumed_check(const struct dfs_meta *meta, struct dfs_text consumed, const char **ret_words);

#endif
