/* connect.h - the first requests of a mount: for its root directory, and for the cluster's mode. */
#ifndef DFS_APPS_MOUNT_CONNECT_H
#define DFS_APPS_MOUNT_CONNECT_H

#include "core/base/list.h"
#include "core/env/env.h"

struct mount;

enum mount_connect_step {
    MOUNT_CONNECT_IDLE, /* until `retry_at` */
    MOUNT_CONNECT_ASKING,
    MOUNT_CONNECT_HAS_ROOT,
    MOUNT_CONNECT_HAS_DEFAULTS
};

struct mount_connect {
    enum mount_connect_step step;
    dfs_time_ns retry_at;
    enum dfs_status status; /* of the last attempt that failed; OK: none has */
    char words[DFS_WORDS_BYTES_MAX];
    dfs_time_ns logged_at;
    struct dfs_list early; /* requests that wait for the connection (early.h) */
    bool has_sent_placeholder;
    dfs_duration_ns soft_timeout_ns;
};

/* Before each poll in MOUNT_CONNECTING. Retries until it can change the phase to MOUNT_SERVING. */
void mount_connect_tend(struct mount *mount);

/* The machine remembers the answer, so that `df` has one in a later outage. */
void mount_connect_fetch_space(struct mount *mount);

/* Whether the last attempt failed for a reason that somebody must fix, rather than for an outage. */
bool mount_connect_is_refused(const struct mount *mount);

#endif
