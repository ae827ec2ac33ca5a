/*
 * start.h - what the disk says when the process starts.
 *
 * The inventory comes from the disk, never from memory, and only temporaries are removed at a start. Directory, room and marker are read at once, while the
 * names of all files are synced. When all have answered, the start judges whether this is the store that the node left behind. A disk that fails is tried again.
 */
#ifndef DFS_CORE_DATA_STORE_START_H
#define DFS_CORE_DATA_STORE_START_H

#include "core/data/store/watch.h"

struct data_start {
    struct data_server *server;
    struct data_marker *marker;
    struct data_listing *listing;
    struct data_watch *watch;
    const struct data_store_events *events;
    void *owner;      /* of the events */
    uint32_t pending; /* answers to come */
    bool failed;
    bool has_names_synced;
    struct data_timer timer;
};

void data_start_init(struct data_start *start); /* after its pointers were set */

/* Ends by events->ready or events->unusable, in a later step. */
void data_start_run(struct data_start *start);

#endif
