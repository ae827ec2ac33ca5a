/*
 * rehearsal.h - a daemon regularly runs its installed program with --check-config.
 *
 * The child has the daemon's user and sandbox. Two failures in a row are an obstacle, so a file that is being replaced
 * raises no alarm. Nothing here blocks, or stops the daemon.
 */
#ifndef DFS_APPS_COMMON_DAEMON_REHEARSAL_H
#define DFS_APPS_COMMON_DAEMON_REHEARSAL_H

#include "core/base/obstacle.h"
#include "core/conf/text.h"

/* The keys of a configuration that list servers without which the daemon cannot work. */
#define DFS_PEER_KEYS 2
struct dfs_peer_keys {
    struct dfs_peer_key {
        const char *name;
        const char *servers; /* "": none are needed */
    } at[DFS_PEER_KEYS];
};

/* The daemon holds these, so the child cannot. 0: none. */
struct dfs_held_ports {
    uint16_t listen;
    uint16_t http;
};

struct dfs_rehearsal_config {
    const char *program; /* its name, for messages */
    const char *option;  /* "--config" */
    const char *path;    /* the option's value */
    struct dfs_held_ports ports;
    const struct dfs_peer_keys *peers; /* as the daemon started with them; read only once. May be NULL */
    /* Has the last word after each child, whose error is in `why` unless `found` is NONE. May be NULL. */
    enum dfs_obstacle_kind (*review)(void *ctx, enum dfs_obstacle_kind found, struct dfs_why *why);
    void *ctx;
};

struct dfs_rehearsal;

/* The caller keeps the strings. */
struct dfs_rehearsal *dfs_rehearsal_new(const struct dfs_rehearsal_config *config);
void dfs_rehearsal_free(struct dfs_rehearsal *rehearsal); /* NULL is fine; kills the child */

/* Call it at least every few seconds, from the main thread. Returns whether the result has changed. */
bool dfs_rehearsal_tend(struct dfs_rehearsal *rehearsal);
/* Files have probably changed, so the next rehearsal begins now. NULL is fine. */
void dfs_rehearsal_hurry(struct dfs_rehearsal *rehearsal);
const struct dfs_obstacle *dfs_rehearsal_result(const struct dfs_rehearsal *rehearsal);

/* For --check-config: whether this process is such a child. It then dies with its parent. ret_ports may be NULL. */
bool dfs_rehearsal_enter_child(struct dfs_held_ports *ret_ports);

/* For such a child, after it has entered. Returns a key that was edited since the daemon started and none of whose
 * servers accepts a connection, or NULL. Unchanged servers are not tried, because they may only be down. Blocks. */
const char *dfs_rehearsal_wrong_key(const struct dfs_peer_keys *peers, struct dfs_why *ret_why);

#endif
