/*
 * early.h - requests that arrive before a mount with --bg has connected.
 *
 * No handler sees them until then, because their outcome depends on the cluster's mode. Nothing is open
 * yet, so there is at most one for each waiting thread, and none has file data.
 */
#ifndef DFS_APPS_MOUNT_EARLY_H
#define DFS_APPS_MOUNT_EARLY_H

#include <stddef.h>

struct mount;

/* Answers the request, or keeps a copy of it. */
void mount_early_take(struct mount *mount, const void *request, size_t bytes);

/* Passes the requests on once the mount is serving. In any other phase, fails those that must not wait longer. */
void mount_early_tend(struct mount *mount);

#endif
