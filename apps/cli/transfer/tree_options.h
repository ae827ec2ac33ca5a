/* tree_options.h - the options that dfs put -r and dfs get -r have in common, and the policies that they select. */
#ifndef DFS_APPS_CLI_TREE_OPTIONS_H
#define DFS_APPS_CLI_TREE_OPTIONS_H

#include "apps/cli/sync/run.h"

/* A command keeps them as bits, in this order. Only put has the last. */
enum { TREE_UPDATE, TREE_ARCHIVE, TREE_DELETE, TREE_DRY_RUN, TREE_VERIFY, TREE_REPAIR };
/* clang-format off */
#define TREE_OPTIONS \
    {"update", 0, NULL, "with -r: skip files that have the same size and modification time, and no lost blocks"}, \
    {"archive", 0, NULL, "with -r: copy all attributes exactly, also those of the top directory"}, \
    {"delete", 0, NULL, "with -r: remove from the target what the source lacks"}, \
    {"dry-run", 0, NULL, "with -r: list what would be added (+), modified (M) or removed (-), and change nothing"}, \
    {"verify", 0, NULL, "with -r: only compare all bytes and attributes, list the differences, and exit with 1 if any"}
/* clang-format on */

/* Returns -1, or the exit code. */
int tree_options_check(const struct cli_options *cli, unsigned options, bool is_recursive);

/* Completes the policy, of which the caller has set the trees, and runs it. `report` is used only for a real copy. */
int tree_options_run(struct tree_run *run, unsigned options);

#endif
