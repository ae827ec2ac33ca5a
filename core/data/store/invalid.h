/*
 * invalid.h - removes files that stand under a block's name and are no copy of it.
 *
 * Such a file has a size that no block has, which is what a power failure leaves of a block that was written without syncs; or a write published it
 * and failed then. It is in no inventory, and its name is in the way of a copy. Files go one by one, after metadata has confirmed the inventory.
 */
#ifndef DFS_CORE_DATA_STORE_INVALID_H
#define DFS_CORE_DATA_STORE_INVALID_H

#include "core/data/store/index.h"
#include "core/data/store/work.h"

struct data_invalid {
    struct data_index *index;
    const struct data_work *work;
    struct dfs_block_id block; /* being removed */
    uint32_t listing;          /* of the index, when that began */
    dfs_time_ns absent_from;   /* from then on, a file that is not found counts as removed; 0: all were found */
    bool removing;
};

/* Begins with the next one, if there is any and it may go. A file that the disk does not remove is tried again by the next call. */
void data_invalid_remove(struct data_invalid *invalid);

#endif
