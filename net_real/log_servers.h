/*
 * log_servers.h - the list of an engine's servers, as configurations write it: "https://h1:2379,https://h2:2379".
 */
#ifndef DFS_NET_REAL_LOG_SERVERS_H
#define DFS_NET_REAL_LOG_SERVERS_H

#include "core/base/limits.h"
#include "core/base/status.h"

/* A log has three members, or five. */
#define DFS_LOG_SERVERS_MAX 9

/* "https://", a name with 253 characters, a port. */
#define DFS_LOG_SERVER_BYTES 272

/* The longest list. */
#define DFS_LOG_SERVERS_BYTES (DFS_LOG_SERVERS_MAX * DFS_LOG_SERVER_BYTES)

struct dfs_log_servers {
    char urls[DFS_LOG_SERVERS_MAX][DFS_LOG_SERVER_BYTES]; /* without a "/" at the end */
    unsigned count;
};

/* BAD_CONFIG: ret_words says what is wrong with which of them. */
enum dfs_status dfs_log_servers_read(const char *text, struct dfs_log_servers *ret_servers,
                                     char ret_words[DFS_WORDS_BYTES_MAX]);

#endif
