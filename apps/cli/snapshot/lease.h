/*
 * lease.h - small JSON files in a cluster that one process at a time replaces, and a lock that consists of one.
 *
 * A lock of the cluster would outlast a killed run by a session's timeout. Instead, the holder rewrites the file every
 * second, and starts no request once that is overdue. Another run takes over if the file stays the same for longer, or
 * at once if the holder was a process of the same host that has ended.
 */
#ifndef DFS_APPS_CLI_LEASE_H
#define DFS_APPS_CLI_LEASE_H

#include "apps/cli/snapshot/tree.h"

struct json_file {
    char path[TREE_PATH_BYTES];
    uint64_t version; /* as last read or written; 0: it does not exist */
};

/* *ret_value NULL: it does not exist, or is no JSON. */
enum dfs_status json_file_read(const struct remote *remote, struct json_file *file, json_t **ret_value);
/* LOCKED: another process has written it. */
enum dfs_status json_file_write(const struct remote *remote, struct json_file *file, const json_t *value);

struct lease {
    struct remote remote; /* for the file itself */
    struct json_file file;
    _Atomic dfs_time_ns valid_until; /* for struct remote */
};

/* The file carries a value from each holder to the next, which may be NULL. LOCKED: the holder is alive. */
enum dfs_status lease_take(struct lease *lease, json_t **ret_value);
enum dfs_status lease_renew(struct lease *lease, json_t *value, bool releases);

#endif
