/* status_problems.h - the first lines of dfs status: the problems, and what the next failure would stop. */
#ifndef DFS_APPS_CLI_ADMIN_STATUS_PROBLEMS_H
#define DFS_APPS_CLI_ADMIN_STATUS_PROBLEMS_H

#include <jansson.h>

/* `health` is the result of dfs_health_json. */
void cli_print_problems(json_t *health);

/* Adds a check that has failed on this host. */
void cli_add_own_check(json_t *health, json_t *take_check);

#endif
