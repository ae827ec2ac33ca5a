/*
 * invalidator.h - drops a file's pages and attributes, or a name, from the kernel's cache.
 *
 * The kernel first waits for the file's reads and writes, which the loop must answer, so threads make the call.
 */
#ifndef DFS_APPS_MOUNT_INVALIDATOR_H
#define DFS_APPS_MOUNT_INVALIDATOR_H

#include "apps/mount/system/submounts.h"
#include "core/base/list.h"

#include <pthread.h>
#include <stdint.h>

#define MOUNT_INVALIDATOR_THREADS 16

struct dfs_files_result;
struct mount;

struct mount_invalidator {
    struct mount *mount;
    pthread_mutex_t mutex; /* protects the rest */
    pthread_cond_t has_work;
    struct dfs_list queue;
    unsigned unfinished; /* queued or running */
    bool is_closing;
    pthread_t threads[MOUNT_INVALIDATOR_THREADS];
    unsigned threads_count;
    struct mount_submounts submounts; /* of the evictor's only thread */
};

/* Starts the first threads. Returns 0, or the error number of pthread_create. */
int mount_invalidator_open(struct mount *mount);

/* Call this after the receiver has stopped, and before the FUSE session is destroyed. Harmless if it is not open. */
void mount_invalidator_close(struct mount *mount);

/* Whether a job is queued or running. One that has ended has already been posted to the loop. */
bool mount_invalidator_is_busy(struct mount_invalidator *pool);

/* Does what an answer with the id DFS_FILES_INVALIDATE asks, and then sends DFS_FILES_INVALIDATED to the machine. */
void mount_invalidate(struct mount *mount, const struct dfs_files_result *notice);

/* Asks the kernel to drop a name, unless it is a mount point or too many such requests are waiting. */
void mount_evict(struct mount *mount, uint64_t parent, const char *name);

#endif
