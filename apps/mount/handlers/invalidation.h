/* invalidation.h - one request to drop a file's pages and attributes, or a name, from the kernel's cache. */
#ifndef DFS_APPS_MOUNT_HANDLERS_INVALIDATION_H
#define DFS_APPS_MOUNT_HANDLERS_INVALIDATION_H

#include "core/files/files.h"

#include <sys/types.h>

struct mount_invalidation {
    struct dfs_files_node argument; /* first: the loop frees the job by this address */
    struct dfs_list link;
    uint64_t grown_to; /* 0: the file has not grown */
    off_t stale_from;
    struct mount *mount;
    bool awaits_writes;
    bool evicts; /* `name` in that directory */
    size_t stale_count;
    char *name; /* in the place of `stale` */
    struct dfs_w_span stale[];
};

/* For the answers DFS_FILES_INVALIDATE and DFS_FILES_EVICT. */
struct mount_invalidation *mount_invalidation_new(struct mount *mount, const struct dfs_files_result *notice);
struct mount_invalidation *mount_eviction_new(struct mount *mount, uint64_t parent, const char *name);

/* Notifies the kernel, which may wait for requests, so this must not run on the loop. */
void mount_invalidation_run(const struct mount_invalidation *job);

/* Reports the completion to the machine. */
void mount_invalidation_finish(struct mount_invalidation *take_job);

/* On the loop, after each poll: completes those with `awaits_writes`. Returns whether some still wait. */
bool mount_invalidations_tend(struct mount *mount);

#endif
