/*
 * owners.h - who holds or wants a lock on this host. Only locks.c and the handover use it.
 */
#ifndef DFS_CORE_FILES_LOCKS_OWNERS_H
#define DFS_CORE_FILES_LOCKS_OWNERS_H

#include "core/files/locks/grants.h"

/* The ranges of one owner in one class. */
struct files_owner {
    struct dfs_list link;
    uint64_t id;
    uint8_t lock_class;
    uint32_t pid;
    uint32_t uid;
    uint64_t handle;
    struct files_node *node; /* used */
    struct dfs_ranges ranges;
};

struct files_lock_request {
    struct files_request base;
    struct files_locks *locks;
    struct dfs_files_lock wanted;
    struct files_request *caller; /* resumes when this request ends; may be NULL */
    enum dfs_status status;       /* of the commit before an unlock */
    uint64_t commit_to;           /* the changes before it began */
    struct dfs_ranges before;     /* the owner's ranges, in case the file cannot be refreshed */
    uint64_t ticket;
    dfs_time_ns begun_at;
    dfs_time_ns ask_at;   /* not before this; 0: it has never asked */
    bool enters_database; /* it is this host's first lock on a WAL index (database.h) */
    bool leaves_database; /* with it, its owner stops using one */
    uint8_t traced;
};

/* Puts a request that a handover has restored, with its handle, at the end of the queue. */
void dfs_files_lock_resume_wait(struct files_locks *locks, struct files_lock_request *request);

#endif
