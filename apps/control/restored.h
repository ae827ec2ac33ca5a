/* restored.h - completes `dfs cluster restore` and `dfs control recover`: this host replaces all control hosts. */
#ifndef DFS_APPS_CONTROL_RESTORED_H
#define DFS_APPS_CONTROL_RESTORED_H

#include "apps/common/control/local.h"

/* Deletes CONTROL_RESTORED_FILE when it has succeeded. */
enum dfs_status restored_complete(const char *directory, struct dfs_why *ret_why);

#endif
