/*
 * watch.h - whether the store still is the one that the server started with, and whether it has room.
 *
 * The marker is looked for every ten seconds, and whenever a file is missing or the disk fails. A mount may blink, so it has to be missed several
 * times. Then the store counts as away: its blocks are forgotten, and nothing is written until the same marker is back.
 *
 * A failed or hung disk counts as away too, because the scrub would need weeks to report its blocks. An unreadable
 * marker may be just one bad sector, so such a check also reads a block, and passes if that succeeds.
 */
#ifndef DFS_CORE_DATA_STORE_WATCH_H
#define DFS_CORE_DATA_STORE_WATCH_H

#include "core/data/store/invalid.h"
#include "core/data/store/listing.h"
#include "core/data/store/missing.h"
#include "core/data/store/probe.h"
#include "core/data/store/packs/upkeep.h"

struct data_watch {
    struct data_server *server;
    struct data_marker *marker;
    struct data_listing *listing;
    struct data_probe *probe;
    struct data_invalid *invalid;
    struct data_missing *missing;
    struct data_upkeep *upkeep;
    bool looking;              /* the marker or a block is being read, or the store that is back is being listed */
    uint32_t failures;         /* consecutive checks that could read nothing */
    uint32_t errors;           /* those of them that ended with an I/O error, and did not just hang */
    uint32_t bad_markers;      /* consecutive checks that found the marker invalid or unreadable */
    dfs_time_ns failing_since; /* the first of them */
    struct dfs_mark sampled;   /* after the block that a check read last */
    struct data_timer
        check_timer; /* the next regular check; the probe sets it earlier while others wait for this store */
    struct data_timer marker_timer; /* the next look for a marker that was not there */
};

void data_watch_init(struct data_watch *watch);  /* after its pointers were set */
void data_watch_begin(struct data_watch *watch); /* the store is known: regular checks from now on */

/* Something odd was seen, such as a missing file: is the marker still there? */
void data_store_check(struct data_watch *watch);

#endif
