/* command.h - runs the dfs command, without a shell. It ends with this process. */
#ifndef DFS_APPS_CSI_COMMAND_H
#define DFS_APPS_CSI_COMMAND_H

#include "apps/lib/lib.h"

/* Waits while several others run. `words` ends with NULL. If it fails, the fault has its first error. */
enum dfs_status csi_command(const char *profile, const char *const *words, struct dfs_fault *ret_fault);

#endif
