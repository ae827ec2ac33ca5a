/* subject.h - what dfs snapshot diff, du and restore begin with: a directory, a session and the list of snapshots. */
#ifndef DFS_APPS_CLI_SUBJECT_H
#define DFS_APPS_CLI_SUBJECT_H

#include "apps/cli/snapshot/listing.h"
#include "apps/cli/sync/run.h"

struct subject {
    char directory[DFS_PATH_BYTES_MAX + 1];
    struct tree_snapshots snapshots;
    struct tree_run run; /* compares the live directory with itself */
};

/* The first operand is the directory. The subject starts zeroed, and is closed also after a failure. */
enum dfs_status subject_open(struct subject *subject, struct cli *cli, const char *verb);
void subject_close(struct subject *subject);

/* Both print why they fail: the snapshot of this name, or the one that the path leads into, hides a protected one. */
[[nodiscard]] enum dfs_status subject_find(const struct subject *subject, const char *name,
                                           struct dfs_sync_tree *ret_tree);
[[nodiscard]] enum dfs_status subject_check_path(const struct remote *remote, const char *path);

#endif
