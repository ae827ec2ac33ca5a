/*
 * events.h - what happens to the store and concerns the rest of the server. Each is called within a step.
 */
#ifndef DFS_CORE_DATA_STORE_EVENTS_H
#define DFS_CORE_DATA_STORE_EVENTS_H

#include "core/base/status.h"

struct dfs_block_id;

struct data_store_events {
    /* The start has found this node's store, and the index holds its blocks. */
    void (*ready)(void *owner);

    /* The start has found something else: the server stops for good. `words`: what the operator can do, in memory that stays. */
    void (*unusable)(void *owner, enum dfs_status status, const char *words);

    /* The store went while the server ran, or has come back: the index is empty, or was listed anew, and metadata has to hear it. */
    void (*gone)(void *owner);
    void (*back)(void *owner);

    /* Two regular checks in a row could not read this block. */
    void (*unreadable)(void *owner, const struct dfs_block_id *id);

    /* A search for deleted block files has ended (missing.h). */
    void (*searched)(void *owner);

    /* Metadata should hear now what room is offered, since it places blocks by it. */
    void (*room_changed)(void *owner);
};

#endif
