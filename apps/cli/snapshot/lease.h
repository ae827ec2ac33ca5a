/*
 * lease.h - small JSON files in a cluster that one process at a time replaces, and a lock that consists of one.
 *
 * A lock of the cluster would outlast a killed run by a session's timeout. Instead, the holder rewrites the file every
 * second, and starts no request once that is overdue. Another run takes over if the file stays the same for longer, or
 * at once if the holder was a process of the same host that has ended.
 */
#ifndef DFS_APPS_CLI_LEASE_H
#define DFS_APPS_CLI_LEASE_H

#include "apps/cli/sync/remote.h"

struct json_file {
    char path[DFS_TREE_PATH_BYTES];
    uint64_t version; /* as last read or written; 0: it does not exist */
};

/* *ret_value NULL: it does not exist, or is no JSON. */
enum dfs_status json_file_read(const struct remote *remote, struct json_file *file, json_t **ret_value);
/* LOCKED: another process has written it. */
enum dfs_status json_file_write(const struct remote *remote, struct json_file *file, const json_t *value);

struct lease {
    struct remote remote; /* for the file itself */
    struct json_file file;
    dfs_time_ns renewed_at; /* 0: it is not held */
    json_t *value;          /* the file carries it from each holder to the next; may be NULL */
};

/* LOCKED: the holder is alive, or another run has taken over. The last two do nothing unless the lease is held. */
enum dfs_status lease_take(struct lease *lease);
enum dfs_status lease_tend(void *lease); /* before each request */
enum dfs_status lease_release(struct lease *lease);

#endif
