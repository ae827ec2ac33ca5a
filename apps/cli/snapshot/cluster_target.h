/* cluster_target.h - a directory in a cluster as the target of apply.h. */
#ifndef DFS_APPS_CLI_CLUSTER_TARGET_H
#define DFS_APPS_CLI_CLUSTER_TARGET_H

#include "apps/cli/snapshot/apply.h"

struct cluster_target {
    struct target target;
    const struct remote *remote;
    const char *path;
    enum dfs_durability durability;
    bool shares_all; /* as in dfs_client_clone */
    bool if_absent;  /* an existing file is an error */
    bool merges;     /* existing directories keep their attributes */

    /* NULL: the source is in this cluster, and files are clones. Otherwise a directory for the parts of large files,
     * which the caller creates and empties. Parts that an interrupted run has left there are used. */
    const char *staging;
    struct tree base;
};

/* The caller may then set the other members. It keeps both pointers. */
struct cluster_target cluster_target(const struct remote *remote, const char *path);

/* Makes an empty directory, unless there is one. */
enum dfs_status cluster_make_directory(const struct remote *remote, const char *path, uint32_t mode);

/* Makes the target equal to a tree of its own cluster. `now`: what it has at present. Prints failures. */
bool cluster_reset(const struct tree *now, const struct tree *wanted, const char *verb) DFS_MUST_CHECK;

#endif
