/*
 * missing.h - finds block files that another program has deleted, which the scrub would need weeks to do.
 *
 * Each regular check reads from one file, and opens the logs and some packs from all over the store.
 * If this or any other read misses its file, the directory is listed. Blocks that
 * are absent from a listing with the marker leave the index, as they would at a restart.
 * A sample that cannot be read, for example because its owner was changed, is reported if the next check fails too.
 */
#ifndef DFS_CORE_DATA_STORE_MISSING_H
#define DFS_CORE_DATA_STORE_MISSING_H

#include "core/data/store/probe.h"
#include "core/data/store/work.h"

struct data_missing {
    struct data_index *index;
    struct data_probe *probe; /* for the server, the marker and the events */
    const struct data_work *work;
    struct dfs_mark sampled; /* after the last sample */
    struct dfs_block_id sample;
    struct dfs_mark listed;  /* later blocks were published after the search began */
    dfs_time_ns search_from; /* fair: none begins earlier */
    uint32_t rounds;         /* of opening packs */
    uint32_t opening;        /* packs of this round */
    bool is_sampling;
    bool repeats_sample; /* at the next check */
    bool is_searching;
    bool is_postponed; /* a search, until a regular check */
};

void data_missing_init(struct data_missing *missing, struct data_index *index, struct data_probe *probe,
                       const struct data_work *work);
void data_missing_check(struct data_missing *missing); /* at each regular check */

/* A block's file was not found. If is_searching is set afterwards, the event `searched` follows. */
void data_missing_search(struct data_missing *missing);

#endif
