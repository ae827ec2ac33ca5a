/*
 * reset.h - begins a new pass of a spent log.
 *
 * A new salt in the headers invalidates all old records at once. A new file is filled with zeros, so that later syncs
 * need not update the file system's metadata. The same erases deleted bytes from the used part of an old one.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_RESET_H
#define DFS_CORE_DATA_STORE_PACKS_RESET_H

#include "core/data/store/marker.h"
#include "core/data/store/packs/table.h"

struct data_reset {
    struct data_packs *packs;
    struct data_marker *marker;
    void (*done)(struct data_reset *reset, enum dfs_status status);
    struct data_pack *log; /* NULL: idle */
    struct data_header header;
    bool erases;
    uint32_t zeroed; /* then the file needs zeros from here on */
    struct dfs_list ios;
};

/* done() is called once, in a later step. After OK the log is OPEN; otherwise it is still SPENT. */
void data_reset_begin(struct data_reset *reset, struct data_pack *log);
/* done() is not called any more. */
void data_reset_stop(struct data_reset *reset);

#endif
