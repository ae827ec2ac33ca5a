/*
 * behind_flag.h - tells dfs umount that a mount has used write-behind because of the cluster's setting.
 *
 * The mount table cannot say so, because the setting can change after mounting. The flag is an empty shared memory
 * object, so it needs no directory, and can be read while the mount hangs or after it has died.
 */
#ifndef DFS_APPS_MOUNT_SYSTEM_BEHIND_FLAG_H
#define DFS_APPS_MOUNT_SYSTEM_BEHIND_FLAG_H

#include <stdint.h>

/* `owner` and `device` are those of struct mount_entry. Failures are ignored. */
void mount_behind_flag_set(uint32_t owner, const char *device);
void mount_behind_flag_remove(uint32_t owner, const char *device);
bool mount_behind_flag_is_set(uint32_t owner, const char *device);

#endif
