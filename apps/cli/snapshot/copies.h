/* copies.h - the state of a mirror: which snapshots its target has, and under which names. */
#ifndef DFS_APPS_CLI_COPIES_H
#define DFS_APPS_CLI_COPIES_H

#include "apps/cli/snapshot/tree.h"

struct copy {
    char name[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];
    /* Identify the snapshot. A cluster that was restored from a backup uses ticks again, but not times. */
    struct dfs_id cluster;
    uint64_t tick;
    uint64_t created_ms;
    uint64_t folder; /* an ancestor's snapshot shows another directory once the path names another; 0: not recorded */
    uint64_t copied_ms;
};

/* Oldest first. A copy is listed before it is published and after it is removed, so it may not exist. */
struct copies {
    struct copy *at;
    size_t count;
};

/* BAD_USAGE: the state is damaged, or is that of another directory. The caller frees `at` in any case. */
enum dfs_status copies_decode(const json_t *state, const char *directory, struct copies *ret_copies);
json_t *copies_encode(const struct copies *copies, const char *directory);

/* Returns its index. */
size_t copies_add(struct copies *copies, const struct copy *copy);
void copies_drop(struct copies *copies, size_t index);

/* The snapshot that this is a copy of, or NULL if it is gone. */
const struct tree_snapshot *copy_original(const struct copy *copy, const struct tree_snapshots *snapshots);

/* Of the copies whose snapshots still exist, the one that is nearest to the tick; or NULL. */
const struct copy *copies_nearest(const struct copies *copies, const struct tree_snapshots *snapshots, uint64_t tick);

#endif
