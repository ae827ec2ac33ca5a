/*
 * recommend.h - compares a cluster's settings with the safe defaults of core/setup/recommended.h, and stores those.
 */
#ifndef DFS_APPS_CLI_RECOMMEND_H
#define DFS_APPS_CLI_RECOMMEND_H

#include "apps/cli/cli.h"

/* Asks the leader, as an administrator. *ret_rows is an array with an object for each recommendation, as printed by
 * dfs config recommend --json; the caller releases it, also after a failure. */
enum dfs_status cli_recommend_compare(struct cli_session *session, const char *what, json_t **ret_rows);

/* What --recommended has stored, as an object that maps names to values. The caller releases it. The first function
 * reads it from the rows of a running cluster; the second is for a store that dfs-meta has just created. */
json_t *cli_recommend_stored(json_t *rows);
json_t *cli_recommend_initial(void);
/* Prints that object as a paragraph. NULL, or an empty one: prints nothing. */
void cli_recommend_print_stored(json_t *stored);

#endif
