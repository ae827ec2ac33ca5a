/*
 * fences.h - who may no longer change what, because locks were lost with the session. fence.h has the rules.
 */
#ifndef DFS_CORE_FILES_STATE_FENCES_H
#define DFS_CORE_FILES_STATE_FENCES_H

#include <stdbool.h>
#include <stdint.h>

#define FILES_USERS_MAX 4

/* A set of user IDs, empty when zeroed. One that has overflowed contains every user. */
struct files_users {
    uint32_t count;
    uint32_t uids[FILES_USERS_MAX];
};

void dfs_files_users_add(struct files_users *users, uint32_t uid);
void dfs_files_users_add_all(struct files_users *users, const struct files_users *more);

/* A lock that a user has lost. */
struct files_fence {
    uint64_t entry; /* of the locked file */
    uint32_t uid;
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

bool dfs_files_fences_are_total(const struct files_fences *fences);

/* Whether one of these users must not change that file or directory. */
bool dfs_files_fences_stop(const struct files_fences *fences, const struct files_users *users, uint64_t entry);

#endif
