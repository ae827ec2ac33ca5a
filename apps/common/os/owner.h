/*
 * owner.h - commands that root types must not leave files that the daemons cannot read.
 *
 * The daemons run as a user of their own, to whom their directories belong. So a program of dfs that root starts for such a
 * directory becomes this user first.
 */
#ifndef DFS_APPS_COMMON_OWNER_H
#define DFS_APPS_COMMON_OWNER_H

#include "core/base/status.h"
#include "core/conf/text.h"

/*
 * Becomes the owner of `path`, a directory or file, or of the nearest folder above it that exists. Does nothing unless root
 * calls, and nothing either if `key`, the daemon's private key, belongs to somebody else, or if root owns files in `path`:
 * then the daemon runs as root here. The process cannot go back. DENIED: the system refuses.
 */
enum dfs_status dfs_become_owner(const char *path, const char *key, struct dfs_why *ret_why);

/*
 * The same for --check-config, which must notice the files that root has left. Root becomes the owner of the daemon's
 * `directory`, unless only root has files there. Like the systemd units, it adds the group of the configuration
 * directory. DENIED also if that user cannot read `config_file`.
 */
enum dfs_status dfs_become_daemon(const char *directory, const char *config_file, struct dfs_why *ret_why);

/* Gives a directory that root has just made to the owner of the folder above it. */
void dfs_give_to_owner(const char *directory);

#endif
