/* copy_tree.h - the directories of dfs cp -r. */
#ifndef DFS_APPS_CLI_COPY_TREE_H
#define DFS_APPS_CLI_COPY_TREE_H

#include "apps/cli/cli.h"

struct copy_tree {
    const char *source; /* may lead into a snapshot */
    const char *target; /* gets the source's contents and attributes, and keeps its other names */
    enum dfs_durability durability;
    bool shares_all;
    bool if_absent;
    bool json;
};

/* Prints the outcome and returns the exit code. */
int copy_tree_run(struct cli_session *session, const struct copy_tree *copy);

#endif
