/* mirror.h - one run of dfs mirror. */
#ifndef DFS_APPS_CLI_MIRROR_H
#define DFS_APPS_CLI_MIRROR_H

#include "apps/cli/snapshot/copies.h"
#include "apps/cli/snapshot/store.h"
#include "apps/cli/sync/run.h"

/* The snapshots that --adopt leaves on its target. The second has the creation time of the one that it equals. */
#define ADOPT_UNDO_NAME "before-adopt"
#define ADOPT_COMMON_NAME "adopted"

/* Whether `name` is STEM-NUMBER. A prefix alone would also match users' snapshots. */
bool mirror_is_numbered(const char *name, const char *stem);

struct mirror {
    /* From the command. */
    struct tree_run how; /* what all its runs of the engine have in common */
    struct store store;
    const char *directory;
    const char *only; /* the prefix of the snapshots' names */
    uint64_t keep_ms; /* 0: forever */
    bool must_exist, verifies, is_strict, discards, is_dry;
    struct tree_snapshots snapshots;

    struct copies copies;
    bool may_skip;     /* the last copy has failed in a way that another snapshot may not */
    bool is_of_copies; /* the directory is the work area of another mirror */
};

/* Lists the snapshots that can be copied into `snapshots`. The second returns the newest chosen one, or NULL. */
enum dfs_status mirror_snapshots(struct mirror *mirror);
const struct tree_snapshot *mirror_newest(const struct mirror *mirror);
/* The one that --adopt and --repair use, or NULL. It is no undo snapshot, unless --only names that. */
const struct tree_snapshot *mirror_to_adopt(const struct mirror *mirror);

/* All these print their failures. This one copies the missing snapshots, verifies, and removes expired copies. */
enum dfs_status mirror_run(struct mirror *mirror);
/* adopt.c: the target is an ordinary directory. */
enum dfs_status mirror_adopt(struct mirror *mirror);

/* mirror_copy.c */
enum dfs_status mirror_save(struct mirror *mirror);
enum dfs_status mirror_drop(struct mirror *mirror, const struct copy *copy);
/* It also succeeds with an incomplete copy. */
enum dfs_status mirror_copy(struct mirror *mirror, const struct tree_snapshot *snapshot);
/* Makes a cluster's work area equal to the copy. */
enum dfs_status mirror_reset(struct mirror *mirror, const struct copy *copy);
/* The answer is no if the copy differs. */
enum dfs_status mirror_verify(struct mirror *mirror, const struct tree_snapshot *snapshot, struct dfs_sync_tree copy,
                              const char *name);
void mirror_print(const struct mirror *mirror, const char *event, const char *name);

#endif
