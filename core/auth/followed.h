/*
 * followed.h - the first auth server gives the others a copy of its accounts and keys, and tells them of each change at once.
 *
 * They take it as a backup is taken (core/wire/schema/control.h):
 *
 *     BACKUP -> BACKUP_FILES       the names and sizes of both texts, and their edition. Another BACKUP_FILES follows each change
 *     BACKUP_READ -> BACKUP_DATA   a part of a text
 *     BACKUP_END -> STATUS         "I have this edition on my disk": once a second, which shows both that the other one is there
 *
 * A change is answered when all that follow have it on their disks too, or have not said so for a while. So a login that was ended has ended on all of them, and
 * whoever takes the place of the first server knows every account that was made.
 * A managed primary (rank.h) then also waits until the metadata leader has recorded the edition, and no server can
 * serve logins from an older one. The leader records only what a quorum of the auth servers has stored.
 *
 * BACKUP_END with the edition of a later first server means that this one has been replaced (rank.h).
 *
 * Only servers whose certificate says `auth` are answered: the texts have private keys in them.
 */
#ifndef DFS_CORE_AUTH_FOLLOWED_H
#define DFS_CORE_AUTH_FOLLOWED_H

#include "core/auth/registry.h"
#include "core/wire/link.h"

/* The part of a connection that a server has which follows. */
struct dfs_auth_follower {
    struct dfs_list link; /* followed->all, from its first BACKUP on */
    struct dfs_link *wire;
    uint32_t request; /* of that BACKUP */
    uint64_t has;     /* the edition on its disk */
    dfs_time_ns polled_at;
};

/* A change that waits for them. */
struct dfs_auth_held {
    struct dfs_list link; /* followed->held */
    uint64_t command;
    uint64_t edition;
    dfs_time_ns due; /* the end of waiting for them */
};

struct dfs_auth_followed {
    struct dfs_auth_registry *registry;
    struct dfs_list all;
    struct dfs_list held; /* the oldest first */
    size_t count;
    uint64_t settled; /* the newest edition that they all have, or for which they were waited for in vain */
    uint64_t told;    /* the edition of the texts; 0: there are none */
    struct dfs_lines texts[DFS_AUTH_KEYS + 1]; /* by family, while anybody follows */
    char names[DFS_AUTH_KEYS + 1][DFS_FILE_NAME_BYTES_MAX];
};

void dfs_auth_followed_init(struct dfs_auth_followed *followed, struct dfs_auth_registry *registry);
void dfs_auth_followed_close(struct dfs_auth_followed *followed);

/* Whether the other end of a connection may follow. */
static inline bool dfs_auth_may_follow(const struct dfs_link *link)
{
    return link->peer.kind == DFS_PEER_NODE && link->peer.role == DFS_ROLE_AUTH;
}

/* The messages of an auth server, with the part of its connection. */
void dfs_auth_on_backup(struct dfs_auth_followed *followed, struct dfs_auth_follower *follower, struct dfs_link *link,
                        uint32_t request);
void dfs_auth_on_backup_read(struct dfs_auth_followed *followed, struct dfs_link *link, uint32_t request,
                             const struct dfs_m_backup_read *m);
void dfs_auth_on_backup_end(struct dfs_auth_followed *followed, struct dfs_auth_follower *follower,
                            struct dfs_link *link, uint32_t request, const struct dfs_m_backup_end *m);

/* The connection is closed. Harmless for one that never followed. */
void dfs_auth_follower_gone(struct dfs_auth_followed *followed, struct dfs_auth_follower *follower);

/* Tells all of a change, and answers those that they have. Call it in every step. Returns the next deadline in the time of clock->now. */
dfs_time_ns dfs_auth_followed_step(struct dfs_auth_followed *followed);

#endif
