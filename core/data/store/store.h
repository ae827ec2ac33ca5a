/*
 * store.h - all that a data server has on its disk. The parts stand in the order in which they use each other.
 *
 *   block_file  the form of a block's file and name       listing   a directory's files, sorted by what they are
 *   work        which blocks are written or copied now    probe     whether the disk can be written, what room is offered
 *   changes     what metadata has yet to hear             invalid   removes files that are no copies
 *   room        free bytes                                watch     whether the store still is there
 *   index       the published blocks                      start     whose store it is, when the process starts
 *   dir_sync    names on stable storage                   missing   block files that others have deleted
 *   marker      the file that says whose store it is
 *   seen        the journal that this server follows
 *   rejected    replicas that readers cannot decrypt
 *   scrubbed    when the last scrub ended
 *   packs/      the logs and packs that hold small blocks
 */
#ifndef DFS_CORE_DATA_STORE_STORE_H
#define DFS_CORE_DATA_STORE_STORE_H

#include "core/data/store/block_file.h"
#include "core/data/store/packs/audit.h"
#include "core/data/store/start.h"

struct data_store {
    struct data_work work;
    struct data_changes changes;
    struct data_room room;
    struct data_packs packs;
    struct data_index index;
    struct data_log log;
    struct data_dir dir;
    struct data_marker marker;
    struct data_seen seen;
    struct data_listing listing;
    struct data_probe probe;
    struct data_invalid invalid;
    struct data_missing missing;
    struct data_upkeep upkeep;
    struct data_audits audits;
    struct data_watch watch;
    struct data_start start;
};

/* `events` are called with `owner`, from data_start_run on. The store stays where it is: its parts know each other. */
void data_store_init(struct data_store *store, struct data_server *server, const struct data_store_events *events,
                     void *owner);
void data_store_stop(struct data_store *store); /* nothing that is under way has an end any more */
void data_store_close(struct data_store *store);

#endif
