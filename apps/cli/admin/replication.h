/* replication.h - walks over the pages of REPLICATION, for dfs replication and dfs fsck. */
#ifndef DFS_APPS_CLI_ADMIN_REPLICATION_H
#define DFS_APPS_CLI_ADMIN_REPLICATION_H

#include "apps/cli/cli.h"

/* Appends the paths of the low files at or below `prefix` to the array `paths`.
 * Returns the exit code. */
enum dfs_status cli_list_low_files(struct cli_session *session, const char *what, const char *prefix, json_t *paths);

#endif
