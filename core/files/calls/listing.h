/*
 * listing.h - the position of a directory handle. Only folder.c and the handover use it.
 */
#ifndef DFS_CORE_FILES_CALLS_LISTING_H
#define DFS_CORE_FILES_CALLS_LISTING_H

#include "core/files/cache/prefetch.h"

struct files_listing {
    bool is_busy;            /* a READ_FOLDER waits for the server */
    struct dfs_list waiting; /* others of the same handle */

    /* The page: the entries after the name `after`. NULL: there is none. */
    char *after;
    struct files_listed *entries;
    uint32_t count;
    bool more;
    bool is_cached; /* it was not sent by the server */
    struct files_sweep sweep;

    char **returned; /* by cookie - 1: the names as the server knows them */
    uint64_t returned_count;
    uint64_t returned_room;
};

struct files_listing *dfs_files_listing_new(void);

#endif
