/* listing.h - the snapshots of a directory, which the server sends in pages. */
#ifndef DFS_APPS_CLI_SNAPSHOT_LISTING_H
#define DFS_APPS_CLI_SNAPSHOT_LISTING_H

#include "apps/cli/sync/remote.h"

/* The snapshot that dfs snapshot restore takes first has this name, a hyphen and a number. */
#define RESTORE_UNDO_NAME "before-restore"

struct tree_snapshot {
    char name[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];
    char account[DFS_USER_BYTES_MAX + 1];
    char *path; /* of the directory that has it, which may be an ancestor of the one that was asked for */
    uint64_t tick;
    uint64_t folder; /* with the tick, addresses the directory that was asked for */
    uint64_t created_ms;
    uint64_t due_ms;  /* 0: it does not expire */
    uint64_t held_ms; /* when its last hold lapses, which belongs to `holder` */
    char holder[DFS_USER_BYTES_MAX + 1];
    uint32_t holds;
    enum dfs_snapshot_use use;
    bool is_expired;
    bool is_protected;
};

struct tree_snapshots {
    struct tree_snapshot *at; /* in the order of their ticks */
    size_t count;
    struct dfs_id cluster;
};

/* Lists the snapshots that contain the directory; NULL: all that the account may read. Close the list also after a
 * failure. */
enum dfs_status tree_snapshots(const struct remote *remote, const char *directory, struct tree_snapshots *ret_list);
/* The same, but the directory may have been removed since. */
enum dfs_status tree_snapshots_ever(const struct remote *remote, const char *directory,
                                    struct tree_snapshots *ret_list);
void tree_snapshots_close(struct tree_snapshots *list);
/* The one that DIRECTORY/.snapshots shows under this name, or NULL. */
const struct tree_snapshot *tree_snapshot_named(const struct tree_snapshots *list, const char *name);
/* Whether its directory has changed since. */
bool tree_snapshot_is_outdated(const struct remote *remote, const struct tree_snapshot *snapshot);
/* Drops those of the ancestors and undo snapshots, which leaves a mirror's copies. */
void tree_snapshots_keep_own(struct tree_snapshots *list, const char *directory);

/* The directory in this snapshot, or with NULL the live one. */
static inline struct dfs_sync_tree tree_snapshot_tree(enum dfs_site site, const char *path,
                                                      const struct tree_snapshot *snapshot)
{
    return (struct dfs_sync_tree){
        site, path, .past = {snapshot != NULL ? snapshot->tick : 0, .folder = snapshot != NULL ? snapshot->folder : 0}};
}

#endif
