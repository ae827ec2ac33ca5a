/* fstab.h - notices a disk that is not mounted, before anything is stored in its empty mount point. */
#ifndef DFS_APPS_CLI_FSTAB_H
#define DFS_APPS_CLI_FSTAB_H

#include "core/base/status.h"
#include "core/conf/text.h"

/* REFUSED: `path`, which need not exist, is at or below a mount point of /etc/fstab that is not mounted. Data there
 * would fill the file system below it, and be hidden after the next boot. */
enum dfs_status fstab_check_mounted(const char *path, struct dfs_why *ret_why);

#endif
