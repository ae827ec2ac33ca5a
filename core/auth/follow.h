/*
 * follow.h - an auth server that follows the first one: it takes a copy of accounts and keys, and then each change (followed.h has the messages).
 *
 * The copy is on the disk before it counts, in the same files as those of the first server. So a server that follows starts without it.
 *
 * Once a second it asks whether anything is new. What the first server answers tells that the copy had all changes when the question left, and no later time
 * counts (dfs_auth_registry_heard). The disk learns of it from time to time, so that a restart does not lengthen the time for which the server goes on alone.
 *
 * Accounts and keys that are older than the copy are not taken: the first server may have lost its disk, and begun anew. From then on only accounts are taken that
 * come with a signing key which the copy has too.
 *
 * A server that was made the first one goes on asking the same addresses, to tell the one before that it is not the first any more.
 */
#ifndef DFS_CORE_AUTH_FOLLOW_H
#define DFS_CORE_AUTH_FOLLOW_H

#include "core/auth/registry.h"
#include "core/wire/finder.h"
#include "core/wire/link.h"

/* One of the two texts, while it is copied. */
struct dfs_auth_part {
    char name[DFS_FILE_NAME_BYTES_MAX];
    uint64_t bytes;
    struct dfs_lines text;
};

struct dfs_auth_follow {
    struct dfs_auth_registry *registry;
    struct dfs_links *links;
    struct dfs_link link;
    struct dfs_finder finder;
    struct dfs_addr assigned; /* the primary that the finder has from the metadata leader; port 0: none */
    dfs_time_ns due;          /* the next try or question, or the end of waiting for the other one */
    uint32_t backup;          /* the request of BACKUP, whose answers never end */
    uint32_t asked;           /* the question that waits for its answer; 0: none */
    dfs_time_ns asked_mono;
    dfs_wall_ns asked_wall;
    uint64_t offered; /* the edition that the first server has now; 0: it has not said it on this connection */
    bool is_taken;    /* it is on our disk */
    struct dfs_auth_part parts[DFS_AUTH_KEYS + 1]; /* by family */
    uint32_t reading;                              /* the part that is being read; DFS_AUTH_RANK: none */
    uint64_t noted_s;                              /* rank.heard_s as the disk has it */
    struct dfs_trouble trouble;
};

void dfs_auth_follow_init(struct dfs_auth_follow *follow, struct dfs_auth_registry *registry, struct dfs_links *links);
void dfs_auth_follow_close(struct dfs_auth_follow *follow); /* closes nothing in the env */

/* OPEN, RECV, CLOSED of its connection, whose `user` is `follow`. */
void dfs_auth_follow_on_event(struct dfs_auth_follow *follow, const struct dfs_event *event);

/* Call it in every step. Returns the next deadline in the time of clock->now. */
dfs_time_ns dfs_auth_follow_step(struct dfs_auth_follow *follow);

#endif
