/* upload.h - stores a regular file of another cluster, and transfers only the ranges that the target's base lacks. */
#ifndef DFS_APPS_CLI_UPLOAD_H
#define DFS_APPS_CLI_UPLOAD_H

#include "apps/cli/snapshot/cluster_target.h"

/* `put` has the path and the attributes. `take` gets the result of the commit. */
enum dfs_status upload_file(struct cluster_target *to, const struct build *build, struct dfs_client_put put,
                            remote_take *take, void *ctx);

#endif
