/*
 * thread.h - what FUSE does not say about a thread that waits for a reply, as far as /proc shows it.
 *
 * It does not for threads outside the mount's PID namespace, whose number is 0. System calls are visible only to a
 * mount that may trace the thread.
 */
#ifndef DFS_APPS_MOUNT_HANDLERS_THREAD_H
#define DFS_APPS_MOUNT_HANDLERS_THREAD_H

#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

/* Opens one of its files in /proc. NULL also if /proc shows another PID namespace, where the number means something
 * else. */
FILE *mount_thread_open(pid_t thread, const char *name);

enum mount_thread_fate { MOUNT_THREAD_HIDDEN, MOUNT_THREAD_LIVES, MOUNT_THREAD_DIES };

/* Whether a pending signal will terminate it. */
enum mount_thread_fate mount_thread_fate(pid_t thread);

/* Its groups, or only `primary` if they are not known. Free them with dfs_free. libfuse 3.14 does not pass on the
 * kernel's request to clear set-group-ID, and its fuse_req_getgroups searches a buffer that it has not terminated. */
uint32_t *mount_thread_groups(pid_t thread, gid_t primary, size_t *ret_count);

/* These return false if that is not known. */
bool mount_thread_is_writing(pid_t thread);
bool mount_thread_waits_for_ofd_lock(pid_t thread);

#endif
