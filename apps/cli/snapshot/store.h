/*
 * store.h - where a mirror keeps its copies and its state: a local directory, or one in a cluster.
 *
 * One copy is built at a time, in a work area. It appears under its name at once, and only when it is durable.
 */
#ifndef DFS_APPS_CLI_STORE_H
#define DFS_APPS_CLI_STORE_H

#include "apps/cli/snapshot/lease.h"
#include "apps/cli/snapshot/listing.h"

struct store {
    const struct store_ops *ops;
    const char *path;
    struct remote remote; /* of a cluster */
    int fd;               /* of a local directory; -1: not open */
    /* `load` sets these paths. */
    char work[DFS_TREE_PATH_BYTES];
    char staging[DFS_TREE_PATH_BYTES];
    struct lease lease;
    struct json_file state;
    struct tree_snapshots copies; /* the caller closes them, like `fd` */
};

struct store_ops {
    /* Changes nothing. *ret_state NULL: the target is missing or empty. BAD_USAGE: it is no mirror. */
    enum dfs_status (*load)(struct store *store, json_t **ret_state);
    /* Excludes other runs. A new target gets `state`. LOCKED: another run is active. */
    enum dfs_status (*lock)(struct store *store, const json_t *state);
    enum dfs_status (*save)(struct store *store, const json_t *state);
    /* NOT_FOUND: there is no such copy. The tree's path may point into `room`. */
    enum dfs_status (*find)(struct store *store, const char *name, struct dfs_sync_tree *ret_tree,
                            char room[DFS_TREE_PATH_BYTES]);
    enum dfs_status (*publish)(struct store *store, const char *name, uint64_t created_ms);
    enum dfs_status (*remove)(struct store *store, const char *name);
};

extern const struct store_ops store_local, store_cluster;

#define STORE_FOREIGN_WORDS "the target is not empty and is no mirror; name a new or empty directory"
#define STORE_LOCKED_WORDS "another dfs mirror is writing to this target; wait until it has finished"
#define STORE_DAMAGED_WORDS "the mirror's state file is damaged or too new; upgrade dfs, or mirror to a new directory"

/* If a directory in a cluster is the work area of a mirror, whose own snapshots are the copies: its state, or NULL. */
enum dfs_status store_state_of(const struct remote *remote, const char *directory, json_t **ret_state);

#endif
