/* shutdown.h - the orderly end of a mount, after a signal or an unmount. */
#ifndef DFS_APPS_MOUNT_SHUTDOWN_H
#define DFS_APPS_MOUNT_SHUTDOWN_H

struct mount;

/* Begins the shutdown, unless it has begun. The machine stores what is left, and the phase then becomes MOUNT_OVER. */
void mount_end(struct mount *mount);

/* For dfs_real_config; `ctx` is the mount. The first signal ends the mount in order, the second at once. */
void mount_on_signal(void *ctx, int number);

/* After each poll. */
void mount_shutdown_tend(struct mount *mount);

#endif
