/*
 * processes.h - tells the machine which processes have a file of this mount open, and whose children they are.
 *
 * It reads /proc, and never sends a request to the mount.
 */
#ifndef DFS_APPS_MOUNT_SYSTEM_PROCESSES_H
#define DFS_APPS_MOUNT_SYSTEM_PROCESSES_H

#include "apps/mount/mount.h"

/* The `examine` of struct dfs_files_processes; `ctx` is the mount. It allocates mount->processes, for dfs_free. A
 * process whose descriptors are hidden from this user has nothing open. Kernel threads cannot be seen. */
bool mount_process_examine(void *ctx, uint32_t pid, uint64_t entry, struct dfs_files_process *ret_process);

/* Its `has_open`. */
bool mount_process_has_open(void *ctx, uint32_t pid, uint64_t entry);

#endif
