/* remount.h - `mount -o remount`, which changes the kernel's flags of a running mount. */
#ifndef DFS_APPS_MOUNT_SYSTEM_REMOUNT_H
#define DFS_APPS_MOUNT_SYSTEM_REMOUNT_H

#include "apps/mount/options.h"

/* The mount's own options, which mount(8) repeats from fstab, stay as they are. Returns the exit code, after a message
 * if it fails. */
int mount_remount(const struct mount_options *options, const char *place);

/* The flags of mount(2) that a remount can change, with libfuse's defaults. */
unsigned long mount_flags(const struct mount_options *options);

#endif
