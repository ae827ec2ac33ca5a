/*
 * lateness.h - which data servers are slow: they store new blocks, or say so, long after others.
 *
 * Copies: the metadata server hears of each copy when it is stored. A gap between two copies of a block is due to the
 * server that sends it or to the one that stores it. The slow one is that with which this happens again and again.
 *
 * Answers: a client that waits for a quorum commits as soon as the servers in front of the last one have answered. If it
 * commits long after two copies were stored, one of these answered late, or the client is slow. Since a client is no
 * witness, this only moves a server to the end of the chain.
 *
 * Pure: `now` is fair time, `key` a hash of the block's id.
 */
#ifndef DFS_CORE_META_NODES_LATENESS_H
#define DFS_CORE_META_NODES_LATENESS_H

#include "core/base/time.h"

#include <stddef.h>
#include <stdint.h>

/* A server is slow from the first lateness on, and no more below the second one. Far links and busy disks stay below. */
#define META_LATE_NS (500 * DFS_MILLISECONDS)
#define META_LATE_NO_MORE_NS (250 * DFS_MILLISECONDS)

#define META_LATE_LASTING_NS (5 * DFS_SECONDS)

/* A slow server gets a block after a pause that doubles, and the next one at once if that was in time. */
#define META_TRIAL_FIRST_NS (10 * DFS_SECONDS)
#define META_TRIAL_MAX_NS (40 * DFS_SECONDS)

/* If there is no block for a trial that is due, the measurements expire. */
#define META_LATE_KEEP_NS (15 * DFS_SECONDS)

/* Late answers in a row that move a server to the end of the chain. */
#define META_LATE_ANSWERS 3

/* Blocks that are remembered, each in the place that its key names. One that loses its place says nothing. */
#define META_LATE_BLOCKS 1024

struct meta_lag {
    dfs_duration_ns typical_ns; /* the newest copies count most */
    dfs_time_ns measured_at;
    dfs_time_ns trial_at;     /* when the server may get another block although it is late */
    dfs_duration_ns pause_ns; /* before that trial */
    dfs_time_ns late_from;    /* the first of the late copies since it was last in time; 0: there is none */
    bool is_late;
    bool lasts; /* they span META_LATE_LASTING_NS, so they are no single burst */
};

/* Part of struct meta_node. */
struct meta_lateness {
    struct meta_lag stores;
    struct meta_lag sends;
    uint8_t late_answers; /* in a row */
};

/* Part of struct meta_nodes. */
struct meta_late_block {
    uint64_t key;
    const struct meta_lateness *first; /* of the server that has stored the first copy */
    struct meta_lateness *last;        /* and the newest */
    dfs_time_ns last_at;
    dfs_time_ns second_at; /* when its second copy was stored; 0: there is one */
};

static inline bool meta_lateness_is_slow(const struct meta_lateness *lateness)
{
    return lateness->stores.is_late || lateness->sends.is_late;
}

/* The larger, the later in a chain. 0: it is not late at anything. */
static inline dfs_duration_ns meta_lateness_rank(const struct meta_lateness *lateness)
{
    if (!meta_lateness_is_slow(lateness) && lateness->late_answers < META_LATE_ANSWERS)
        return 0;
    return lateness->stores.typical_ns + lateness->late_answers + 1;
}

/* A data server has stored a new block. `is_strained`: its load or its disk explain a delay. `blocks` keeps the
 * pointer, so clear them before a server is freed. */
void meta_lateness_stored(struct meta_late_block blocks[META_LATE_BLOCKS], struct meta_lateness *lateness, uint64_t key,
                          bool is_strained, dfs_time_ns now);

/* Further reports of this block are not part of its upload, so their delay says nothing about a server. */
void meta_lateness_forget(struct meta_late_block blocks[META_LATE_BLOCKS], uint64_t key);

/* The client of a block has all answers that it needs: *ret_late tells whether they came long after two copies were stored. false: that is not known any more. */
bool meta_lateness_judge(const struct meta_late_block blocks[META_LATE_BLOCKS], uint64_t key, dfs_time_ns now,
                         bool *ret_late);
/* A data server has answered, perhaps late. */
void meta_lateness_answered(struct meta_lateness *lateness, bool late);

/* The server gets a block although it is late. */
void meta_lag_begin_trial(struct meta_lag *lag, dfs_time_ns now);

void meta_lateness_expire(struct meta_lateness *lateness, dfs_time_ns now);

#endif
