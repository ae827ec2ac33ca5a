/*
 * acl.h - POSIX ACLs, in the encoding of Linux's attributes system.posix_acl_access and system.posix_acl_default.
 *
 * The mode is authoritative. The owner, mask and other entries of a stored access ACL mean nothing, and are filled in
 * when it is read, so a chmod by any client is correct without rewriting it. An access ACL that the mode can express is
 * not stored. The metadata server and the mount share these functions, so that write-behind can predict inheritance.
 */
#ifndef DFS_CORE_WIRE_ACL_H
#define DFS_CORE_WIRE_ACL_H

#include "core/wire/xattrs.h"

#define DFS_MODE_SET_GROUP 02000u /* S_ISGID */

/* A new directory gets a default ACL twice, and both must fit in DFS_XATTRS_BYTES_MAX. */
#define DFS_ACL_DEFAULT_ENTRIES_MAX 252

/* The rules of Linux: known tags in their order, one entry each for owner, group and other, and a mask if there are
 * named entries. The functions below need a valid ACL. */
bool dfs_acl_is_valid(const struct dfs_xattr *acl);

size_t dfs_acl_entries(const struct dfs_xattr *acl);

/* Whether it has only the three entries of a mode. */
bool dfs_acl_is_minimal(const struct dfs_xattr *acl);

/* The mode of a file after it gets this access ACL. */
uint32_t dfs_acl_mode(const struct dfs_xattr *acl, uint32_t mode, bool clears_set_group);

/* The mode with the owning group's own rights in place of the mask. */
uint32_t dfs_acl_mode_of_group(const struct dfs_xattr *acl, uint32_t mode);

/* The mode for a copy that cannot have this access ACL. It grants nobody a right that the ACL denies. */
uint32_t dfs_acl_mode_without(const struct dfs_xattr *acl, uint32_t mode);

/* The mode after an unprivileged write: without set-user-ID, and without set-group-ID if the group may execute. */
uint32_t dfs_mode_without_set_id(uint32_t mode);

/* Whether an access ACL, with its mode filled in, grants `wanted` (4: read, 2: write) to a user who is not the owner,
 * whatever supplementary groups that user has. `gid`: the user's primary group. */
bool dfs_acl_surely_grants(const struct dfs_xattr *acl, uint32_t file_gid, uint32_t uid, uint32_t gid, uint32_t wanted);

/* The same for a user without supplementary groups. `wanted` may include 1: execute. */
bool dfs_acl_grants(const struct dfs_xattr *acl, uint32_t file_gid, uint32_t uid, uint32_t gid, uint32_t wanted);

/* Copies the attributes of these classes (DFS_XATTRS_...), and fills the mode into the access ACL. */
void dfs_xattrs_select(struct dfs_text all, unsigned classes, uint32_t mode, struct dfs_xattrs_text *ret_selected);

/* Gives a new inode its attributes, from those of its directory. A default ACL there limits *mode in place of the
 * umask, which has removed the bits `umasked`. false: there is none; the result is empty, the mode unchanged. */
bool dfs_acl_inherit(struct dfs_text parent, enum dfs_kind kind, uint32_t umasked, uint32_t *mode,
                     struct dfs_xattrs_text *ret_xattrs);

#endif
