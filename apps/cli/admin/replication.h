/* replication.h - walks over the pages of REPLICATION, for dfs replication and dfs fsck. */
#ifndef DFS_APPS_CLI_ADMIN_REPLICATION_H
#define DFS_APPS_CLI_ADMIN_REPLICATION_H

#include "apps/cli/admin/records.h"

/* Appends the paths of the low files at or below `prefix` to `paths`. */
enum dfs_status cli_list_low_files(struct cli_session *session, const char *what, const char *prefix,
                                   struct cli_fsck_paths *paths);

#endif
