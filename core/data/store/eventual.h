/*
 * eventual.h - the free space that the store will have once its packs are rewritten.
 *
 * Deleting a packed block frees nothing at first. Without this figure, the metadata server would delete more.
 */
#ifndef DFS_CORE_DATA_STORE_EVENTUAL_H
#define DFS_CORE_DATA_STORE_EVENTUAL_H

#include "core/data/store/store.h"

/* Begin with zeros. */
struct data_eventual {
    uint64_t free_bytes; /* 0: no rewrite would free anything */
    uint64_t dead_bytes;

    /* As of the last count of the dead bytes. */
    dfs_time_ns counted_at;
    uint64_t pack_bytes;
    uint64_t removals;

    uint64_t heartbeats; /* as of the last change of free_bytes */
};

/* Updates and returns free_bytes. Deletions show at once, and writes with the next heartbeat. */
uint64_t data_eventual_step(struct data_eventual *eventual, const struct data_store *store);

#endif
