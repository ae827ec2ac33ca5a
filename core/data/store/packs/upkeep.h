/*
 * upkeep.h - the background work on logs and packs, one task at a time.
 *
 * It resets spent logs, removes spent packs, copies closed logs, rewrites packs and restores the reserve, in order.
 * The reserve is an empty file with allocated space, which is given up when a task finds the disk full.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_UPKEEP_H
#define DFS_CORE_DATA_STORE_PACKS_UPKEEP_H

#include "core/data/store/missing.h"
#include "core/data/store/packs/log.h"
#include "core/data/store/packs/reset.h"
#include "core/data/store/packs/rewrite.h"

struct data_upkeep {
    struct data_packs *packs;
    struct data_log *log;
    struct data_missing *missing;
    struct data_reset reset;
    struct data_rewrite rewrite;
    struct dfs_list ios;
    struct data_timer review;
    bool is_busy;
    dfs_time_ns begun_at;      /* of the rewrite */
    struct data_pack *subject; /* the log of the task, or NULL */
    dfs_time_ns retry_at;      /* of tasks on packs and the reserve */
    enum dfs_status failure;   /* of the last such task */
    uint32_t failures;         /* of any tasks, in a row */
};

void data_upkeep_init(struct data_upkeep *upkeep, struct data_log *log, struct data_missing *missing,
                      struct data_marker *marker);
/* The store has been loaded. */
void data_upkeep_begin(struct data_upkeep *upkeep);
/* Abandons the running task, and starts no other until the next data_upkeep_begin. */
void data_upkeep_stop(struct data_upkeep *upkeep);

#endif
