/*
 * submounts.h - the names in this file system that are mount points, or the sources of bind mounts. Evicting one would
 * detach what is mounted there, or make the source look deleted.
 *
 * Only the last component of each path is known, so other files of the same name are spared too. Mounts in the mount's
 * own namespace are noticed at once, and those in others, such as a container's, within a second.
 */
#ifndef DFS_APPS_MOUNT_SYSTEM_SUBMOUNTS_H
#define DFS_APPS_MOUNT_SYSTEM_SUBMOUNTS_H

#include "core/env/env.h"

#include <stdio.h>

/* Ready for use when zeroed; for one thread. */
struct mount_submounts {
    FILE *own; /* this process's mount table, which signals its changes */
    dfs_time_ns read_at;
    char **names;
    size_t count;
};

/* `device`: of the file system, as mount_entry has it. */
bool mount_submounts_have(struct mount_submounts *submounts, const char *device, const char *name);
void mount_submounts_close(struct mount_submounts *submounts);

#endif
