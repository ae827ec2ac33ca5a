/* xattrs.h - the "user." attributes and ACLs of local files and directories. Symbolic links are not followed. */
#ifndef DFS_APPS_COMMON_XATTRS_H
#define DFS_APPS_COMMON_XATTRS_H

#include "core/wire/xattrs.h"

bool dfs_file_has_xattrs(const char *path);

/* Returns 0 or errno. E2BIG: they exceed the cluster's limits, and the result has only those that fit. */
int dfs_file_read_xattrs(const char *path, struct dfs_xattrs_text *ret_all);

/* The file's mode, with only those rights for the group that the access ACL in `all` gives it. false: no change. */
bool dfs_file_mode_without_acl(const char *path, struct dfs_text all, uint32_t *ret_mode);

/* Sets these and removes all other "user." attributes. Returns 0 or errno. */
int dfs_file_write_xattrs(const char *path, struct dfs_text all);

#endif
