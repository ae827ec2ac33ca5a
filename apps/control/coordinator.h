/* coordinator.h - carries out the plan. Only the agent on the metadata leader's host does this. */
#ifndef DFS_APPS_CONTROL_COORDINATOR_H
#define DFS_APPS_CONTROL_COORDINATOR_H

#include "apps/common/control/local.h"

/* Takes at most one step. *ret_has_acted: the next one may follow at once. */
enum dfs_status coordinator_step(const struct control_local *local, const struct control_hosts *hosts,
                                 bool *ret_has_acted, struct dfs_why *ret_why) DFS_MUST_CHECK;

#endif
