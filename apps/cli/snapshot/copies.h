/* copies.h - the state of a mirror: which snapshots its target has, and under which names. */
#ifndef DFS_APPS_CLI_COPIES_H
#define DFS_APPS_CLI_COPIES_H

#include "apps/cli/snapshot/listing.h"

struct copy {
    char name[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];
    /* Identify the snapshot. A cluster that was restored from a backup uses ticks again, but not times. */
    struct dfs_id cluster;
    uint64_t tick;
    uint64_t created_ms;
    uint64_t folder; /* an ancestor's snapshot shows another directory once the path names another; 0: not recorded */
    uint64_t copied_ms;
    bool is_incomplete; /* the state lists these apart */
    bool is_confirmed;  /* its files have origins, and it is known to equal its snapshot */
    bool is_loaded;     /* an earlier run has made it */
};

/* Oldest first. A copy is listed before it is published and after it is removed, so it may not exist. */
struct copies {
    struct copy *at;
    size_t count;
    /* The work area. */
    char tree[DFS_SNAPSHOT_NAME_BYTES_MAX + 1]; /* the copy that it last equaled */
    uint64_t working;   /* the tick of the snapshot that a run has since begun to copy; 0: none */
    bool is_mixed;      /* it may also have parts of other snapshots */
    bool lacks_origins; /* that run has recorded no origins, so only sizes and times identify its files */
};

/* Replaces *copies, whose `at` the caller frees. false: the state is damaged, and there are none. */
bool copies_decode(const json_t *state, struct copies *copies);
json_t *copies_encode(const struct copies *copies, const char *directory);

/* Returns its index. */
size_t copies_add(struct copies *copies, const struct copy *copy);
void copies_drop(struct copies *copies, size_t index);

/* NULL: there is none. */
const struct copy *copies_named(const struct copies *copies, const char *name);
const struct copy *copies_of(const struct copies *copies, const struct tree_snapshots *snapshots,
                             const struct tree_snapshot *snapshot);

/* The snapshot that this is a copy of, or NULL if it is gone. */
const struct tree_snapshot *copy_original(const struct copy *copy, const struct tree_snapshots *snapshots);

/* Of the complete copies whose snapshots still exist, the one that is nearest to the tick; or NULL. */
const struct copy *copies_nearest(const struct copies *copies, const struct tree_snapshots *snapshots, uint64_t tick);

#endif
