/* dial.h - whether any server of a list accepts a TCP connection. It blocks, so it is for a rehearsal's child. */
#ifndef DFS_APPS_COMMON_DAEMON_DIAL_H
#define DFS_APPS_COMMON_DAEMON_DIAL_H

#include <stdbool.h>

/* `servers` is a valid list of HOST:PORT or of etcd URLs. Nothing is sent. */
bool dfs_dial_any(const char *servers);

#endif
