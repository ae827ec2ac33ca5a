/*
 * lateness.h - which data servers are slow: they store new blocks, or say so, long after others.
 *
 * Copies: metadata hears of each copy when it is stored. The second copy of a block is the measure for those that follow. So with three copies one slow server is
 * found, and a slow link between the first two accuses nobody.
 *
 * Answers: a client that waits for a quorum commits as soon as the servers in front of the last one have answered. When it commits long after two copies were
 * stored, one of these answered late. A server with which this happens every time is slow; the others are soon seen without it.
 *
 * Pure: `now` is fair time, `key` a hash of the block's id.
 */
#ifndef DFS_CORE_META_NODES_LATENESS_H
#define DFS_CORE_META_NODES_LATENESS_H

#include "core/base/time.h"

#include <stdbool.h>
#include <stdint.h>

/* A server is slow from the first lateness on, and no more below the second one. Far links and busy disks stay below. */
#define META_LATE_NS (500 * DFS_MILLISECONDS)
#define META_LATE_NO_MORE_NS (250 * DFS_MILLISECONDS)

/* A slow server gets a block this often, and the next one at once if that was in time. */
#define META_TRIAL_EVERY_NS (10 * DFS_SECONDS)

/* Without any block, the measurements expire. */
#define META_LATE_KEEP_NS (25 * DFS_SECONDS)

/* Late answers in a row that make a server slow. */
#define META_LATE_ANSWERS 3

/* Blocks that are remembered, each in the place that its key names. One that loses its place says nothing. */
#define META_LATE_BLOCKS 1024

/* Part of struct meta_node. */
struct meta_lateness {
    dfs_duration_ns typical_ns; /* of its copies; the newest count most */
    dfs_time_ns measured_at;
    dfs_time_ns trial_at; /* when it may get another block although it is slow */
    bool stores_late;
    uint8_t late_answers; /* in a row */
};

/* Part of struct meta_nodes. */
struct meta_late_block {
    uint64_t key;
    dfs_time_ns second_at; /* when its second copy was stored; 0: there is one */
};

static inline bool meta_lateness_is_slow(const struct meta_lateness *lateness)
{
    return lateness->stores_late || lateness->late_answers >= META_LATE_ANSWERS;
}

/* 0: it is not slow. Otherwise the larger, the slower. */
static inline dfs_duration_ns meta_lateness_rank(const struct meta_lateness *lateness)
{
    return meta_lateness_is_slow(lateness) ? lateness->typical_ns + lateness->late_answers + 1 : 0;
}

/* A data server has stored a new block. */
void meta_lateness_stored(struct meta_late_block blocks[META_LATE_BLOCKS], struct meta_lateness *lateness, uint64_t key,
                          dfs_time_ns now);

/* Further reports of this block are not part of its upload, so their delay says nothing about a server. */
void meta_lateness_forget(struct meta_late_block blocks[META_LATE_BLOCKS], uint64_t key);

/* The client of a block has all answers that it needs: *ret_late tells whether they came long after two copies were stored. false: that is not known any more. */
bool meta_lateness_judge(const struct meta_late_block blocks[META_LATE_BLOCKS], uint64_t key, dfs_time_ns now,
                         bool *ret_late);
/* A data server has answered, perhaps late. */
void meta_lateness_answered(struct meta_lateness *lateness, bool late);

void meta_lateness_expire(struct meta_lateness *lateness, dfs_time_ns now);

#endif
