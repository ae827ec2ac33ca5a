/*
 * load.h - adds the blocks of the listed logs and packs to the index.
 *
 * The last entry of a block decides: packs come in the order of their numbers, then logs in that of their passes.
 * A packed block also overrides a file of its name, which an interrupted deletion has left.
 *
 * Files of another store only add blocks that this one lacks. Their deletions apply only to that store's records.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_LOAD_H
#define DFS_CORE_DATA_STORE_PACKS_LOAD_H

#include "core/data/store/index.h"
#include "core/data/store/packs/scan.h"

struct data_load {
    struct data_index *index;
    void (*done)(void *owner, enum dfs_status status);
    void *owner;
    struct dfs_list ios;
    struct data_scan scan;
    struct data_pack *pack;
    struct data_block *files; /* copies of the blocks that records have displaced from the index */
    size_t files_count;
    struct data_import *imports; /* the entries of foreign packs */
    size_t imports_count;
    uint32_t skipped; /* packs that are unreadable or corrupt */
};

void data_load_init(struct data_load *load, struct data_index *index, struct data_marker *marker);
/* done() is not called any more. */
void data_load_stop(struct data_load *load);
/* The store must be this server's. done() is called once: within this call if there are no logs or packs. After a
 * failure, list the store again. */
void data_load_begin(struct data_load *load, void (*done)(void *owner, enum dfs_status status), void *owner);

#endif
