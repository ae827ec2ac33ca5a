/* loop.h - runs one mount from its start to its end. */
#ifndef DFS_APPS_MOUNT_LOOP_H
#define DFS_APPS_MOUNT_LOOP_H

#include "apps/mount/options.h"

struct mount;

struct mount_caller {
    bool (*is_wanted)(void); /* somebody still waits for the mount */
    void (*ready)(int code); /* it is mounted, and the command that started it may exit with this code */
};

/* Mounts the cluster at `place`, and serves programs until it is unmounted or a signal arrives. Returns the exit code,
 * after a message on standard error if something went wrong. */
int mount_run(struct mount_options *options, const char *place, const struct mount_caller *caller);

/* The last part of that, for a mount that is already serving. */
int mount_serve(struct mount *take_mount);

#endif
