/*
 * local_target.h - a local directory as the target of apply.h. It starts empty, and unchanged files become hard links
 * into the base. No symbolic link is followed. The caller syncs the file system.
 */
#ifndef DFS_APPS_CLI_LOCAL_TARGET_H
#define DFS_APPS_CLI_LOCAL_TARGET_H

#include "apps/cli/snapshot/apply.h"

/* The caller owns the descriptors, which are of directories on one file system. */
struct local_target {
    struct target target;
    int root;
    int base;    /* -1: there is none */
    int staging; /* for unfinished files, which a later run continues; the caller empties it */
};

struct local_target local_target(void);

#endif
