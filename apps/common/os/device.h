/* device.h - the device on which a directory is stored. */
#ifndef DFS_APPS_COMMON_OS_DEVICE_H
#define DFS_APPS_COMMON_OS_DEVICE_H

#include <stddef.h>

/* Writes the source of the directory's mount, such as "/dev/sdb1", as printable text. "": it is not known. */
void dfs_device_of(const char *directory, char *ret_name, size_t room);

#endif
