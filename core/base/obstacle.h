/* obstacle.h - what the rehearsal of a restart has found. */
#ifndef DFS_CORE_BASE_OBSTACLE_H
#define DFS_CORE_BASE_OBSTACLE_H

#include <stdint.h>

/* As much as fits into a metadata server's report. */
#define DFS_OBSTACLE_BYTES_MAX 176

/* These numbers are sent. An unknown one counts as START. */
enum dfs_obstacle_kind {
    DFS_OBSTACLE_NONE,
    DFS_OBSTACLE_START,     /* the daemon would not start */
    DFS_OBSTACLE_KEY,       /* the same, because its key or certificate is missing */
    DFS_OBSTACLE_CA_KEY,    /* it would start, but cannot issue certificates */
    DFS_OBSTACLE_META_PATH, /* new connections to a metadata server fail */
    DFS_OBSTACLE_AUTH_PATH, /* new connections to an auth server fail, which may only be down */
    DFS_OBSTACLE_WITNESS    /* a witness would not start; it has no server of its own to report that */
};

/* All zeros: there is none. */
struct dfs_obstacle {
    uint8_t kind;
    char words[DFS_OBSTACLE_BYTES_MAX + 1];
};

/* Truncates the text, and replaces every byte that is not printable ASCII. */
__attribute__((format(printf, 2, 3))) struct dfs_obstacle dfs_obstacle_make(uint8_t kind, const char *format, ...);

#endif
