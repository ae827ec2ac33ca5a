/*
 * rank.h - which auth server is the first one. It takes all changes of accounts and keys. The others follow it: they have a copy.
 *
 * The rank is on the disk as `rank-N` (store.h), one line of JSON: {"place","turn","changes","heard","doubts","managed"}. A directory without it is that of a server that
 * has always been the first.
 */
#ifndef DFS_CORE_AUTH_RANK_H
#define DFS_CORE_AUTH_RANK_H

#include "core/base/gate.h"
#include "core/auth/json_line.h"
#include "core/base/status.h"

enum dfs_auth_place {
    DFS_AUTH_FIRST,
    DFS_AUTH_FOLLOWS,
    DFS_AUTH_REPLACED /* another server was made the first one in its place */
};

struct dfs_auth_rank {
    enum dfs_auth_place place;
    uint64_t
        turn; /* when the first server of these accounts was made the first, in seconds since 1970; 0: it always was */
    uint64_t changes; /* FOLLOWS: how many changes the first server had made when it gave the copy */
    uint64_t
        heard_s; /* FOLLOWS: the copy has all changes that the first server made before; by our clock. 0: there is no whole copy */
    bool doubts;     /* FOLLOWS: the first server had older accounts since, so its disk may be another one */
    bool is_managed; /* the metadata leader assigns the place, and records each change before it is acknowledged */
};

/* How new accounts and keys are, as one number. Those of a later first server are newer than all of an earlier one. */
#define DFS_AUTH_CHANGES_BITS 24 /* each change writes a file: 16 million of them take years */

static inline uint64_t dfs_auth_edition(uint64_t turn, uint64_t changes)
{
    const uint64_t most = (UINT64_C(1) << DFS_AUTH_CHANGES_BITS) - 1;

    return turn << DFS_AUTH_CHANGES_BITS | (changes < most ? changes : most);
}

static inline uint64_t dfs_auth_edition_turn(uint64_t edition)
{
    return edition >> DFS_AUTH_CHANGES_BITS;
}

static inline uint64_t dfs_auth_edition_changes(uint64_t edition)
{
    return edition & ((UINT64_C(1) << DFS_AUTH_CHANGES_BITS) - 1);
}

void dfs_auth_rank_write(const struct dfs_auth_rank *rank, struct dfs_lines *lines);

/* BAD_CONFIG: it is no rank. */
enum dfs_status dfs_auth_rank_read(const char *text, size_t count, struct dfs_auth_rank *ret_rank);

/* The states of dfs_auth_role_gate, which the registry derives from its rank (core/env/derived.h). */
enum dfs_auth_role {
    DFS_AUTH_ROLE_UNKNOWN,
    DFS_AUTH_ROLE_PRIMARY,
    DFS_AUTH_ROLE_COPYING,
    DFS_AUTH_ROLE_SECONDARY,
    DFS_AUTH_ROLE_PROMOTING,
    DFS_AUTH_ROLE_REPLACED,
    DFS_AUTH_ROLE_STATE_COUNT
};

extern const struct dfs_gate dfs_auth_role_gate;

#endif
