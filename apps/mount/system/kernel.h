/*
 * kernel.h - the FUSE session, and its mount in the kernel.
 *
 * Programs must never reach the local directory in place of the cluster. So a new mount covers a dead one, which stays
 * beneath it until an orderly end. If that mount dies too, it is detached, so there are never more than two.
 */
#ifndef DFS_APPS_MOUNT_SYSTEM_KERNEL_H
#define DFS_APPS_MOUNT_SYSTEM_KERNEL_H

#include "core/base/status.h"
#include "core/conf/text.h"

struct mount;

/* Creates the session and mounts it. */
enum dfs_status mount_kernel_attach(struct mount *mount, struct dfs_why *ret_why);

/* Creates a session that has already processed this FUSE_INIT, without contacting the kernel. The caller may then
 * duplicate the real connection onto fuse_session_fd. */
enum dfs_status mount_kernel_replay(struct mount *mount, const void *init, size_t bytes, struct dfs_why *ret_why);

/* Unmounts lazily, unless somebody else has. Not on the loop, because the kernel may send requests meanwhile. */
void mount_kernel_detach(const struct mount *mount);

/* After the session is destroyed: removes what is left of this mount, and the dead one that it has covered. */
void mount_kernel_clear(const struct mount *mount);

/* Leaves a dead mount at `place` unless a dfs mount is there, and says so on standard error. Only root can. */
void mount_kernel_block(const char *place);

#endif
