/* place.h - what is mounted where, and how to unmount it. For mount.dfs and for `dfs umount`. */
#ifndef DFS_APPS_MOUNT_SYSTEM_PLACE_H
#define DFS_APPS_MOUNT_SYSTEM_PLACE_H

#include "core/base/status.h"
#include "core/conf/text.h"

#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/ioctl.h>

/* On any open directory of a mount of 0.6 or later, gives the lib_account_cluster of its cluster. */
#define MOUNT_IOCTL_CLUSTER _IOR(0xDF, 1, uint64_t)

/* Marks a mount with --write-behind in the mount table, which is readable even if the mount hangs or has died. FUSE has
 * no custom options, so this one is set to the limit that applies anyway. Users cannot pass it. */
#define MOUNT_WRITE_BEHIND_MARK ",max_read="

struct mount_entry {
    uint64_t id;
    uint64_t parent; /* the ID of the mount that has its mount point */
    char place[PATH_MAX];
    char folder[PATH_MAX]; /* of dfs: the directory in the cluster that it shows, possibly with extra slashes */
    char device[24];       /* "0:52", as in /sys/class/bdi */
    uint32_t owner;        /* of FUSE: the user who mounted it */
    bool is_dfs;
    bool is_read_only; /* this mount, whatever its file system is */
    bool writes_behind;
    bool is_synchronous; /* the option "sync", which a remount can change */
};

/* Reads the next entry of a /proc/PID/mountinfo. false: there is none. */
bool mount_next(FILE *table, struct mount_entry *ret_entry);

/* The mount at this place that programs see, from /proc/self/mountinfo. It asks no file system, so it never waits. `path` is absolute, without links. */
bool mount_find(const char *path, struct mount_entry *ret_entry);

/* A mount of dfs whose program has died: programs get ENOTCONN there. */
bool mount_is_dead(const char *path);

/* Whether this mount lies directly on another dfs mount at the same place. */
bool mount_covers_another(const struct mount_entry *entry);

/* Before mounting: whether the absolute `path`, or its target, lies at or below `place`. The loop must not use such a
 * path, because it would wait for itself. */
bool mount_would_hide(const char *place, const char *path);

/* Detaches dead dfs mounts from this place until something else shows. Fails as mount_unmount does. */
enum dfs_status mount_remove_dead(const char *path, struct dfs_why *ret_why);

/* The absolute path without links, also of a mount whose program has died. To be freed with dfs_free; NULL: there is none, and ret_why says why. */
char *mount_place(const char *typed, struct dfs_why *ret_why);

/*
 * Unmounts as umount(8) does. `detaches`: at once, also while programs use it; they may go on. Users need fusermount3 for it, which is in the package fuse3.
 * The kernel may still write to the file system meanwhile, so the thread that answers it must not wait here.
 *
 * BAD_USAGE: programs use it. DENIED: somebody else has mounted it. IO. ret_why says which.
 */
enum dfs_status mount_unmount(const char *path, bool detaches, struct dfs_why *ret_why);

#endif
