/*
 * round.h - one survey of the trash, and the expiry that follows from it.
 *
 * A version's *weight* under a limit is the number of its bytes that the limit can free (ranks.h). Without weight it
 * stays. Under each limit, intermediate versions go before all others. Within these two classes, the account with the
 * most weight loses its oldest version, and last those that a backup needs. The state changes between steps, so each
 * version is judged again just before it expires.
 */
#ifndef DFS_CORE_META_RECLAIM_ROUND_H
#define DFS_CORE_META_RECLAIM_ROUND_H

#include "core/meta/reclaim/limits.h"

enum meta_round_stage { META_ROUND_RANKING, META_ROUND_WEIGHING, META_ROUND_EXPIRING, META_ROUND_OVER };

struct meta_round {
    struct dfs_meta *meta;
    struct meta_exceeded exceeded;
    struct dfs_map limits; /* those of `exceeded` */
    uint32_t kinds;        /* a bit for each of their kinds */
    struct dfs_map groups;
    struct meta_ranks ranks;
    uint32_t *holders[META_LIMIT_DISKS + 1]; /* by kind and block: the slices of its candidates; NULL: none yet */
    enum meta_round_stage stage;
    uint32_t cursor;   /* of the stage: the versions, trash entries or limits that are done */
    uint64_t sequence; /* later versions are left to the next round */
    uint64_t survey_work;
    uint64_t expired;
    bool is_fresh;
    bool is_for_write; /* one was waiting for the disks */
};

struct meta_round *meta_round_new(struct dfs_meta *meta); /* NULL: no limit is exceeded */
void meta_round_free(struct meta_round *round);           /* NULL is fine */

/* The journal accepts changes, and deletions are not held. */
void meta_round_step(struct meta_round *round);

#endif
