/* subject.h - what dfs snapshot diff, du and restore begin with: a directory, a session and the list of snapshots. */
#ifndef DFS_APPS_CLI_SUBJECT_H
#define DFS_APPS_CLI_SUBJECT_H

#include "apps/cli/snapshot/listing.h"
#include "apps/cli/sync/run.h"

struct subject {
    /* From the command. */
    const char *command;
    const char *verb;
    const char *arguments[3]; /* what each required one is called, from DIR on */
    int arguments_max;
    /* Gets a run that compares the live directory with itself, and returns the exit code. */
    enum dfs_status (*run)(struct subject *subject, struct tree_run *run);
    bool has_dry_run; /* that option sets run->lists */

    struct cli cli;
    char directory[DFS_PATH_BYTES_MAX + 1];
    char only[DFS_PATH_BYTES_MAX + 1];
    struct tree_snapshots snapshots;
};

/* Returns the exit code. */
enum dfs_status subject_run(struct subject *subject, int argc, char **argv);

/* Both print why they fail: the snapshot of this name, or the one that the path leads into, hides a protected one. */
[[nodiscard]] bool subject_open(const struct subject *subject, const char *name, struct dfs_sync_tree *ret_tree);
[[nodiscard]] bool subject_check_path(const struct remote *remote, const char *path);

#endif
