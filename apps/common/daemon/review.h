/* review.h - the part of a rehearsal that needs the running server: valid files may still be the wrong ones. */
#ifndef DFS_APPS_COMMON_DAEMON_REVIEW_H
#define DFS_APPS_COMMON_DAEMON_REVIEW_H

#include "apps/common/daemon/daemon.h"

/* For dfs_rehearsal_config.review. `running` has the identity and the secrets that are in use. */
enum dfs_obstacle_kind dfs_review_files(const struct dfs_daemon_start *running, enum dfs_role role,
                                        enum dfs_obstacle_kind found, struct dfs_why *why);

#endif
