/*
 * condition.h - tells the metadata server what is wrong with the disk, whenever that changes.
 *
 * The metadata server judges it, since only it can compare the disks. It also decides when a disk with read errors is
 * scrubbed, since urgent repairs come first.
 */
#ifndef DFS_CORE_DATA_BLOCKS_CONDITION_H
#define DFS_CORE_DATA_BLOCKS_CONDITION_H

#include "core/data/blocks/scrub.h"
#include "core/data/store/eventual.h"
#include "core/data/store/speed.h"

struct data_condition {
    struct data_control *control;
    struct data_doubts *doubts;
    struct data_scrub *scrub;
    struct data_speed speed;
    struct data_eventual eventual;
    dfs_time_ns readers_until; /* fair: it counts as having many readers until then */
    dfs_time_ns second_from;   /* fair: the bytes that readers get are counted for a second at a time */
    uint64_t bytes_before;
    struct dfs_m_condition told;
    uint64_t told_on; /* control->connection at that time */
    struct dfs_m_pack_damage damage_told;
    uint64_t damage_told_on;
    dfs_time_ns damage_told_at;
};

/* At the end of each step. */
void data_condition_step(struct data_condition *condition);

void data_on_scrub(struct data_condition *condition, struct data_peer *peer, const struct dfs_incoming *in);
void data_on_discard_packs(struct data_condition *condition, struct data_peer *peer, const struct dfs_incoming *in);

#endif
