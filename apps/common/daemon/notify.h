/* notify.h - tells systemd the state of a daemon, as sd_notify does. Without systemd it does nothing. */
#ifndef DFS_APPS_COMMON_NOTIFY_H
#define DFS_APPS_COMMON_NOTIFY_H

/* `state` is "READY=1", "WATCHDOG=1" or "STOPPING=1". */
void dfs_notify(const char *state);

#endif
