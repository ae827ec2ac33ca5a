/*
 * store.h - where a mirror keeps its copies and its state: a local directory, or one in a cluster.
 *
 * One copy is built at a time, in a work area. It appears under its name at once, and only when it is durable.
 */
#ifndef DFS_APPS_CLI_STORE_H
#define DFS_APPS_CLI_STORE_H

#include "apps/cli/snapshot/apply.h"

struct store;

struct store_ops {
    /* Changes nothing. *ret_state NULL: the target is missing or empty. BAD_USAGE: it is no mirror. */
    enum dfs_status (*load)(struct store *store, json_t **ret_state);
    /* Excludes other runs. A new target gets `state`. *ret_cursor may be NULL. LOCKED: another run is active. */
    enum dfs_status (*lock)(struct store *store, const json_t *state, json_t **ret_cursor);
    enum dfs_status (*save_state)(struct store *store, const json_t *state);
    /* Makes finished files durable, and renews the lock, so call it every second. Other calls may run meanwhile. */
    enum dfs_status (*save_cursor)(struct store *store, json_t *cursor, bool unlocks);

    /* NOT_FOUND: there is no such copy, or with NULL no work area. */
    enum dfs_status (*find)(struct store *store, const char *name);
    /* Makes this copy the target's base. NULL: none. */
    enum dfs_status (*use_base)(struct store *store, const char *name);
    /* Prepares the work area for apply_run. Unless it resumes, earlier work is discarded. */
    enum dfs_status (*begin)(struct store *store, bool resumes);
    enum dfs_status (*publish)(struct store *store, const char *name);
    enum dfs_status (*remove)(struct store *store, const char *name);
    void (*close)(struct store *take_store);
};

struct store {
    const struct store_ops *ops;
    struct target *target;
};

#define STORE_FOREIGN_WORDS "the target is not empty and is no mirror; name a new or empty directory"
#define STORE_LOCKED_WORDS "another dfs mirror is writing to this target; wait until it has finished"
#define STORE_DAMAGED_WORDS "the mirror's state file is damaged or too new; upgrade dfs, or mirror to a new directory"

/* Whether a directory in a cluster is the work area of a mirror, whose own snapshots are the copies. */
enum dfs_status store_is_work_area(const struct remote *remote, const char *directory, bool *ret_is);

/* They keep the pointers. */
struct store *store_local(const char *path);
struct store *store_cluster(struct cli_session *session, const char *path);

#endif
