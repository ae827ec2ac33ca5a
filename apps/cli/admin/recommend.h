/*
 * recommend.h - compares a cluster with the table of core/setup/recommended.h, and applies the differences.
 */
#ifndef DFS_APPS_CLI_RECOMMEND_H
#define DFS_APPS_CLI_RECOMMEND_H

#include "apps/cli/cli.h"

/* The option --recommended of the commands that create a cluster. */
#define CLI_OPTION_RECOMMENDED \
    { \
        "recommended", 0, NULL, "store the recommended settings in a new cluster; see dfs config recommend" \
    }

/* Runs dfs config recommend. Returns the exit code. */
int cli_config_recommend(const struct cli_options *cli, bool applies, bool yes);

/* Asks the leader, as an administrator. *ret_rows is an array with an object for each recommendation, as printed by
 * dfs config recommend --json; the caller releases it, also after a failure. Returns the exit code. */
int cli_recommend_compare(struct cli_session *session, const char *what, json_t **ret_rows);
/* Whether --apply would change something, or could after an upgrade. */
bool cli_recommend_differs(json_t *rows);

/* What --recommended has stored, as an object that maps names to values. The caller releases it. The first function
 * reads it from the rows of a running cluster; the second is for a store that dfs-meta has just created. */
json_t *cli_recommend_stored(json_t *rows);
json_t *cli_recommend_initial(bool has_features);
/* Prints that object as a paragraph. NULL, or an empty one: prints nothing. */
void cli_recommend_print_stored(json_t *stored);

/* Prints the hint for a cluster that was created without --recommended, on standard error. */
void cli_recommend_hint(void);

#endif
