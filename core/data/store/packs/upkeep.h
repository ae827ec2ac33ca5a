/*
 * upkeep.h - the background work on logs and packs, one task at a time.
 *
 * It resets spent logs, removes spent packs, copies closed logs, erases and rewrites packs, and restores the reserve,
 * in this order. The reserve is an empty file with allocated space, which is given up when a task finds the disk full.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_UPKEEP_H
#define DFS_CORE_DATA_STORE_PACKS_UPKEEP_H

#include "core/data/store/missing.h"
#include "core/data/store/packs/erase.h"
#include "core/data/store/packs/log.h"
#include "core/data/store/packs/reset.h"
#include "core/data/store/packs/rewrite.h"

struct data_upkeep {
    struct data_packs *packs;
    struct data_log *log;
    struct data_missing *missing;
    struct data_reset reset;
    struct data_rewrite rewrite;
    struct data_erase erase;
    struct dfs_list ios;
    struct data_timer review;
    bool is_busy;
    dfs_time_ns begun_at;      /* of the task */
    struct data_pack *subject; /* the log of the task, or the pack that it removes; or NULL */
    dfs_time_ns retry_at;      /* of other tasks */
    uint32_t stuck_in_a_row;   /* packs that could not be removed, since one could */
    dfs_time_ns rewrite_from;  /* because of them */
    uint32_t failures;         /* of any tasks, in a row */
};

void data_upkeep_init(struct data_upkeep *upkeep, struct data_log *log, struct data_missing *missing,
                      struct data_marker *marker);
/* The store has been loaded. */
void data_upkeep_begin(struct data_upkeep *upkeep);
/* Abandons the running task, and starts no other until the next data_upkeep_begin. */
void data_upkeep_stop(struct data_upkeep *upkeep);

#endif
