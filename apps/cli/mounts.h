/* mounts.h - the mounts of dfs on this host, and whether they belong to the cluster of a command. */
#ifndef DFS_APPS_CLI_MOUNTS_H
#define DFS_APPS_CLI_MOUNTS_H

#include "apps/mount/system/place.h"

#include <sys/types.h>

/* The innermost mount that contains the absolute path, or NULL. The table is read once, and no mount is asked. */
const struct mount_entry *mounts_around(const char *path);

/* Whether the directory `name` in `parent`, which is on this device, is in a mount of `cluster` (lib_account_cluster).
 * A mount that cannot be asked which one it has counts too. */
bool mounts_are_own(int parent, const char *name, dev_t device, uint64_t cluster);

/* If a local path, which need not exist, is in such a mount, returns true and its escaped path in the cluster. */
bool mounts_translate(const char *local, uint64_t cluster, char ret_path[PATH_MAX]);

#endif
