/*
 * host.h - what the FUSE handlers need from the program that runs them.
 *
 * host.c implements this for mount.dfs, and sim/exec/host.c for the simulator. The handlers must not use a clock, a
 * thread or /proc in any other way, or `dfs-sim replay` could not repeat what they did.
 */
#ifndef DFS_APPS_MOUNT_HOST_H
#define DFS_APPS_MOUNT_HOST_H

#include "apps/mount/handlers/thread.h"
#include "core/files/files.h"

struct mount;

dfs_time_ns mount_host_mono(const struct mount *mount);
dfs_wall_ns mount_host_wall(const struct mount *mount);

/* These have the contracts of dfs_real_command, dfs_real_post and so on. `take_argument` is freed with dfs_free. */
void mount_host_command(const struct mount *mount, uint64_t id, uint32_t code, const void *argument);
void mount_host_post(const struct mount *mount, uint64_t id, uint32_t code, void *take_argument);
void mount_host_call(const struct mount *mount, void (*function)(void *ctx), void *ctx);
bool mount_host_has_io_threads(const struct mount *mount);
void mount_host_offload(const struct mount *mount, void (*work)(void *ctx), void (*done)(void *ctx), void *ctx);

/* Called when the machine has answered a call, before the kernel gets the reply. */
void mount_host_answered(struct mount *mount, const struct dfs_files_result *result);

/* Whether every request that the kernel has released so far has been handled. */
bool mount_host_is_idle(struct mount *mount);

/* Whether the mount may have the option "sync". */
bool mount_host_may_be_synchronous(const struct mount *mount);

/* These return the results of the functions of thread.h. */
bool mount_host_thread_is(const struct mount *mount, bool (*test)(pid_t thread), pid_t thread);
enum mount_thread_fate mount_host_thread_fate(const struct mount *mount, pid_t thread);
uint32_t *mount_host_thread_groups(const struct mount *mount, pid_t thread, gid_t primary, size_t *ret_count);

#endif
