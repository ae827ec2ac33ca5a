/* mirror.h - one run of dfs mirror: copies the missing snapshots, verifies, and removes expired copies. */
#ifndef DFS_APPS_CLI_MIRROR_H
#define DFS_APPS_CLI_MIRROR_H

#include "apps/cli/snapshot/store.h"

struct mirror_options {
    const struct remote *source;
    const char *directory;
    struct store *store;
    const char *target; /* for messages */
    const char *only;   /* the prefix of the snapshots' names */
    uint64_t keep_ms;   /* 0: forever */
    bool must_exist;
    bool verifies;
    bool json;
};

/* The snapshots that can be copied. Close the list also after a failure. */
enum dfs_status mirror_snapshots(const struct mirror_options *options, struct tree_snapshots *ret_snapshots);

/* Keeps `snapshots`, a result of mirror_snapshots, up to date. Returns the exit code. */
int mirror_run(const struct mirror_options *options, struct tree_snapshots *snapshots);

#endif
