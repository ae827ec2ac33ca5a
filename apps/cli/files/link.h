/* link.h - makes a name refer to a new or existing file, optionally in place of the one that it refers to now. */
#ifndef DFS_APPS_CLI_LINK_H
#define DFS_APPS_CLI_LINK_H

#include "apps/cli/cli.h"

enum link_type { LINK_SYMBOLIC, LINK_HARD };

struct link_spec {
    enum link_type type;
    const char *target;               /* SYMBOLIC: any text. HARD: an existing path. Copied */
    struct dfs_attributes attributes; /* of a symbolic link */
    bool replaces;
};

/* Calls `done` with the job as its context. EXISTS: the path exists and `replaces` is not set, or it is a directory.
 * Replacing is atomic, and never changes the other names of the replaced file. An equal link is kept. */
void link_start(struct dfs *dfs, const char *path, const struct link_spec *spec, dfs_done *done, struct cli_job *job);

#endif
