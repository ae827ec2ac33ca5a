/*
 * fences.h - who may no longer change what, because locks were lost with the session. fence.h has the rules.
 */
#ifndef DFS_CORE_FILES_STATE_FENCES_H
#define DFS_CORE_FILES_STATE_FENCES_H

#include "core/files/files.h"

#define FILES_USERS_MAX 4

/* A set of user IDs, empty when zeroed. One that has overflowed contains every user. */
struct files_users {
    uint32_t count;
    uint32_t uids[FILES_USERS_MAX];
    uint32_t pids[FILES_USERS_MAX]; /* the only process or thread of each user; 0: there may be others */
    bool may_map;                   /* their children can write too, through inherited mappings */
};

void dfs_files_users_add(struct files_users *users, struct files_users more);

/* A lock that a user has lost. */
struct files_fence {
    uint64_t entry; /* of the locked file */
    uint32_t uid;
    uint32_t pid;  /* of the locker; 0: it stops all processes of the user */
    bool is_total; /* it stops all users */
};

/* Empty when zeroed. */
struct files_fences {
    struct files_fence *at;
    uint32_t count;
    uint32_t room;
};

void dfs_files_fences_add(struct files_fences *fences, struct files_fence fence);
void dfs_files_fences_lift(struct files_fences *fences, uint64_t entry); /* all of that file */
void dfs_files_fences_clear(struct files_fences *fences);                /* also frees the memory */

bool dfs_files_fences_have(const struct files_fences *fences, uint64_t entry);
bool dfs_files_fences_are_total(const struct files_fences *fences);

/* Whether one of these users must not change that file or directory. */
bool dfs_files_fences_stop(const struct files_fences *fences, const struct dfs_files_processes *processes,
                           struct files_users users, uint64_t entry);

/* Whether one of their processes is known to have relied on a lost lock. */
bool dfs_files_fences_bind(const struct files_fences *fences, const struct dfs_files_processes *processes,
                           struct files_users users);

#endif
