/*
 * unpack.h - turns every packed block into a file, for a release that does not know packs.
 *
 * The files are synced before any pack is removed, and the marker changes last. So it can be interrupted and repeated.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_UNPACK_H
#define DFS_CORE_DATA_STORE_PACKS_UNPACK_H

#include "core/data/store/index.h"
#include "core/data/store/packs/window.h"

struct data_unpack {
    struct data_index *index;
    void (*done)(void *owner, enum dfs_status status);
    void *owner;
    struct data_window window;
    struct data_block *block; /* the next one */
    uint32_t pending;         /* disk operations */
    enum dfs_status status;   /* their first failure */
};

void data_unpack_init(struct data_unpack *unpack, struct data_index *index, struct data_marker *marker);
/* The store is loaded, and nothing else uses it, now or afterwards. done() is called once, in a later step. */
void data_unpack_begin(struct data_unpack *unpack, void (*done)(void *owner, enum dfs_status status), void *owner);

#endif
