/* subject.h - what dfs snapshot diff, du and restore begin with: a directory, a session and the list of snapshots. */
#ifndef DFS_APPS_CLI_SUBJECT_H
#define DFS_APPS_CLI_SUBJECT_H

#include "apps/cli/snapshot/tree.h"

struct subject {
    /* From the command. */
    const char *command;
    const char *verb;
    const char *arguments[3]; /* what each required one is called, from DIR on */
    int arguments_max;
    int (*run)(struct subject *subject); /* in a thread of remote.h; returns the exit code */

    struct cli_options cli;
    char directory[DFS_PATH_BYTES_MAX + 1];
    struct remote remote;
    struct tree_snapshots snapshots;
};

/* Returns the exit code. */
int subject_run(struct subject *subject, int argc, char **argv);

/* Opens the snapshot of this name, or with NULL the live tree. Prints a failure. */
bool subject_open(const struct subject *subject, const char *name, struct tree *ret_tree) DFS_MUST_CHECK;
bool subject_open_snapshot(const struct subject *subject, const struct tree_snapshot *snapshot, struct tree *ret_tree);

#endif
