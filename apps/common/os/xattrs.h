/* xattrs.h - the "user." attributes and ACLs of local files and directories. Symbolic links are not followed. */
#ifndef DFS_APPS_COMMON_XATTRS_H
#define DFS_APPS_COMMON_XATTRS_H

#include "core/wire/xattrs.h"

bool dfs_file_has_xattrs(const char *path);

/* Returns 0 or errno. E2BIG: they exceed the cluster's limits, and the result has only those that fit. */
int dfs_file_read_xattrs(const char *path, struct dfs_xattrs_text *ret_all);

/* Reads the access ACL; this one follows links. Returns 0 or errno. ENODATA: there is none. */
int dfs_file_read_acl(const char *path, struct dfs_xattr *ret_acl);

/* Sets `mode`, and the access ACL if `all` has one, which then decides the rights of all but the owner. If the ACL
 * cannot be stored, nobody gets a right that it denies. Returns 0 or errno. */
int dfs_file_write_permissions(const char *path, struct dfs_text all, uint32_t mode);

/* Sets the default ACL and the "user." attributes of `all`, and removes all other "user." attributes. Returns 0 or
 * errno. */
int dfs_file_write_xattrs(const char *path, struct dfs_text all);

#endif
